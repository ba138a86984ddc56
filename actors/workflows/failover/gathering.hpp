#pragma once
#include "actors/workflows/context.hpp"
#include "actors/workflows/failover/facts.hpp"

/// Asks members for the facts that verdicts and plans need.
namespace muster::failover {

/// What one member is asked about.
struct fact_request {
  std::vector<object_id> replicas{};  ///< instances whose replica it is to describe
  std::vector<object_id> starts{};    ///< instances whose start it is to check
  bool about_vms = false;
  member_id about_member{};  ///< whose silence it is to report
};
constexpr std::size_t ids_per_request = 200;
/// Answers for this member, as JSON.
std::string answer_fact_request(const workflows::context& ctx, const fact_request& asked);

/// Returns for how long this member has not heard the other; 0: not since this process started.
std::uint64_t own_silent_ms(const workflows::context& ctx, member_id other);
/// Returns the shortest silence that other members report; 0: none has heard it. Blocks for 1 s at
/// most.
std::uint64_t reported_silent_ms(const workflows::context& ctx, member_id other);

struct inquiry {
  std::vector<instance> replicated{};  ///< their replica members are asked
  std::vector<instance> placed{};      ///< any member may become their target
  std::set<member_id> lost{};          ///< not asked
};
/// Blocks; a silent member costs two seconds. @errors errc::unavailable, errc::timed_out
result<facts> gather_facts(const workflows::context& ctx, const state_view& s,
                           const inquiry& about);

}  // namespace muster::failover

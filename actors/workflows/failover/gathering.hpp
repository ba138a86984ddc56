#pragma once
#include "actors/workflows/calls.hpp"
#include "actors/workflows/context.hpp"
#include "actors/workflows/failover/facts.hpp"

/// Asks members for the facts that failover verdicts and evacuation plans need.
namespace muster::failover {

using fact_request = workflows::calls::report_facts;
constexpr std::size_t ids_per_request = 200;
workflows::calls::host_facts answer_fact_request(const workflows::context& ctx,
                                                 const fact_request& asked);

/// Returns the milliseconds since this member last heard from `other`; 0 if this process has never
/// heard from it.
std::uint64_t own_silent_ms(const workflows::context& ctx, member_id other);
/// Asks the online members how long `other` has been silent, and returns the shortest time; 0 if no
/// member has heard from it. Blocks for at most 1 s.
std::uint64_t reported_silent_ms(const workflows::context& ctx, member_id other);
/// Returns how long ago, at the least, a quorum last existed before the current runs of the online
/// members' daemons; 0 if that is unknown. Blocks for at most 1 s.
std::uint64_t since_previous_quorum_ms(const workflows::context& ctx);

struct inquiry {
  /// Instances about whose replicas the members that hold them are asked.
  std::vector<instance> replicated{};
  std::vector<instance> placed{};  ///< instances that any member may receive
  std::set<member_id> lost{};      ///< members that are assumed to be lost, and are not asked
  bool with_memory = false;        ///< the owners are asked how much memory their containers use
};
/// Asks the members for the facts about the instances in `about`. Blocks the calling thread; a
/// member that does not answer delays it by two seconds.
/// @errors errc::unavailable, errc::timed_out
result<facts> gather_facts(const workflows::context& ctx, const state_view& s,
                           const inquiry& about);

/// Asks one member for the facts that `start_obstacles` needs about these instances. Blocks for at
/// most two seconds if the member does not answer.
facts ask_about_starts(const workflows::context& ctx, const state_view& s,
                       const std::vector<instance>& all, const member& on);

}  // namespace muster::failover

#pragma once
#include "schemas/problems/problem_kinds.hpp"
#include "schemas/state_view.hpp"

/// The record of something that is wrong. The status, the web UI, the metrics and the notifications
/// are views of these records. Does no I/O.
namespace muster::problems {

/// Something that a person does about a problem. Contains no text of users or programs, except for
/// quoted names.
struct step {
  std::string text{};
  std::string command{};  ///< may be empty
  bool operator==(const step&) const = default;
};

/// Distinguishes a problem from the others of its kind.
struct subject {
  kind of = kind::other;
  member_id location{};
  row_key about{};
  auto operator<=>(const subject&) const = default;
};

struct problem {
  subject is{};
  std::string title{};
  std::string name{};  ///< of the object; empty if the problem concerns a member or the cluster
  std::string entity_url{};
  std::string project{};
  std::string member{};
  std::string cause{};  ///< may contain text of users and programs
  std::uint64_t since_ms = 0;
  bool is_for_project = false;  ///< a restricted project can remove the cause by itself
  bool degrades = false;        ///< makes the cluster degraded
  severity weight = severity::high;
  std::string action{};  ///< what muster does
  std::vector<step> steps{};
  std::string warning_uuid{};  ///< empty if no warning can be acknowledged for the problem
  bool is_acknowledged = false;
  bool is_surveyed = false;  ///< `cause` is from the current survey, and needs no title
};

/// Returns a problem with the texts of its kind.
/// @param needs_operator see `warning`
problem make_problem(const state_view& s, const subject& is, std::string cause,
                     bool needs_operator = true);
problem problem_of(const state_view& s, const warning& w);
subject subject_of(const warning& w);
/// Adds what only the stored warning knows: its beginning, its uuid and its acknowledgement.
void attach_warning(problem& p, const warning& w);
/// Returns whether the warning makes the cluster degraded, unless it is resolved or acknowledged.
bool concerns_operator(const state_view& s, const warning& w);

/// Returns the object in words, such as "db in project shop on n2"; empty for the cluster.
std::string object_of(const problem& p);
/// Returns the problem as one sentence, without advice.
std::string summary_of(const problem& p);

}  // namespace muster::problems

#pragma once
#include "schemas/commands.hpp"
#include "schemas/state_view.hpp"

#include <chrono>
#include <set>

namespace muster::notifications {

/// Decides on the leader which problems to announce, and when. What was announced is in the cluster
/// state, so a new leader only restarts the waiting times. Does no I/O.
class problem_tracker {
public:
  using clock = std::chrono::steady_clock;

  /// Returns the announcements that are due. An announcement that is not committed is returned
  /// again.
  /// @param reachable the members that the leader can reach now
  std::vector<announce_problem> due(const state_view& s, const std::set<member_id>& reachable,
                                    clock::time_point now);

private:
  /// Returns for how long all passes have asked about this condition.
  clock::duration age_of(const std::string& condition);
  void add_outage(const state_view& s, const member& down, std::vector<announce_problem>& all);
  void remember_if_lasting(const warning& w);
  /// Returns an announced warning, or the warning that its lasting cause has raised after somebody
  /// deleted it.
  std::optional<warning> current_warning(const state_view& s, object_id id);
  std::optional<announce_problem> due_resolution(const state_view& s, const open_problem& problem);
  /// Returns whether the projects of all these warnings have recently caused several such messages.
  bool is_repetition(const state_view& s, const std::vector<warning>& warnings);
  bool is_explained_by_outage(const warning& w, clock::duration outage_age);
  std::map<std::string, std::vector<warning>> unannounced_warnings(
      const state_view& s, std::optional<clock::duration> outage_age);

  clock::time_point now_;
  std::map<std::string, clock::time_point> conditions_;
  std::map<std::string, clock::time_point> earlier_conditions_;
  /// The announced warnings that may return after a deletion, as this pass and the last saw them.
  std::map<object_id, warning> lasting_warnings_;
  std::map<object_id, warning> earlier_lasting_warnings_;
  clock::time_point outage_explains_until_;
  /// Whether the message about an outage is still to come, or is among this pass's announcements.
  bool awaits_outage_message_ = false;
  /// For each open problem, the warnings that were resolved. If such a warning returns, it is a new
  /// problem.
  std::map<object_id, std::set<object_id>> resolved_parts_;
  /// When recent problems were announced: by warning type and restricted project, and problem name.
  std::map<std::pair<std::string, std::string>, std::map<std::string, clock::time_point>>
      openings_of_tenants_;
};

}  // namespace muster::notifications

#pragma once
#include "actors/node/local_member.hpp"
#include "actors/problems/survey.hpp"

#include <functional>

namespace muster::problems {

/// Asks the members for their reports, and returns what this member sees of the cluster. Blocks for
/// a few seconds at most. Returns nothing while no member runs.
using survey_function = std::function<std::optional<seen_cluster>(bool has_quorum)>;

/// On the leader, surveys the cluster, and keeps a warning for each surveyed problem that lasts.
class problem_monitor {
public:
  problem_monitor(node::local_member& server, survey_function survey)
      : server_(server), survey_(std::move(survey)) {}

  /// Returns the delay until the next call.
  std::chrono::milliseconds reconcile();

private:
  using clock = std::chrono::steady_clock;

  std::vector<command_body> due_changes(const state_view& s, const seen_cluster& seen);

  node::local_member& server_;
  survey_function survey_;
  std::map<subject, clock::time_point> first_seen_;
  /// The stored problems that the last survey did not show.
  std::set<subject> missed_;
};

}  // namespace muster::problems

#include "actors/raft/core/start.hpp"

namespace muster::raft {

start_plan plan_start(hard_state hard, snapshot_meta log_start, std::vector<entry> entries,
                      const snapshot_meta& state) {
  start_plan plan;
  plan.start.hard = hard;
  if (state.index < log_start.index) {
    plan.is_state_lost = plan.start.condemned = true;
    plan.start.applied = log_start.index;
    plan.start.snapshot = std::move(log_start);
    plan.start.entries = std::move(entries);
    return plan;
  }
  const auto place = state.index.value - log_start.index.value;
  const bool holds_it = place == 0
                            ? log_start.term == state.term
                            : place <= entries.size() && entries[place - 1].term == state.term;
  plan.start.applied = state.index;
  plan.start.digest = state.digest;
  plan.log_begins_anew = !holds_it;
  if (holds_it) {
    plan.start.snapshot = std::move(log_start);
    plan.start.entries = std::move(entries);
  } else {
    plan.start.snapshot = state;
  }
  return plan;
}

const configuration& members_of(const start_state& start) {
  for (auto at = start.entries.rbegin(); at != start.entries.rend(); ++at)
    if (at->kind == entry_kind::configuration) return *at->members;
  return start.snapshot.members;
}

log_index committed_by(const start_state& start, log_index index, raft_term term) {
  auto known = start.applied;
  for (const auto& e : start.entries)
    if (e.term == term && e.index <= index && e.index > known) known = e.index;
  return known;
}

}  // namespace muster::raft

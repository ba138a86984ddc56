#include "actors/scheduler/planned_moves.hpp"

namespace muster::scheduler {

placement rank_replicas(const planned_move& move) {
  placement ranked;
  if (move.replicas.empty()) return ranked;
  const auto& newest = move.replicas.front();
  ranked.chosen = newest.on;
  for (const auto& one : move.replicas) {
    const bool is_recent =
        one.generation == newest.generation && one.age_ms <= newest.age_ms + move.sync_interval_ms;
    ranked.verdicts.push_back({one.on, {}, is_recent ? "" : "its replica is stale"});
  }
  return ranked;
}

placement rank_move(const fleet& members, const planned_move& move) {
  if (!move.replicas.empty()) return rank_replicas(move);
  auto planned = members;
  for (const auto& [target, takes] : move.assigned) planned.take(target, takes);
  if (move.by_usage) planned.forget_limits();
  return choose(planned, move.bounds, filter(planned, move.bounds), planned.hosts().size());
}

std::vector<shift> plan_shifts(const fleet& members, const balance_request& request) {
  auto planned = members;
  planned.set_hosts(request.hosts);
  planned.forget_limits();
  return balance(std::move(planned), request.instances, request.rules);
}

}  // namespace muster::scheduler

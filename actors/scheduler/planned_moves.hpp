#pragma once
#include "actors/scheduler/balance.hpp"

/// Chooses members for existing instances: in evacuations, failovers and rebalancing. Does no I/O.
namespace muster::scheduler {

/// A replica from which an instance can start.
struct usable_replica {
  member_id on;
  std::uint64_t generation = 0;
  std::uint64_t age_ms = 0;
};

/// A request to rank the members for one instance of a plan.
struct planned_move {
  wish bounds{};
  /// The targets of the plan's earlier instances, whose records have not changed yet.
  std::vector<std::pair<member_id, load>> assigned{};
  /// Whether the instance must fit beside the measured usage only, and not beside all limits.
  bool by_usage = false;
  /// If the instance starts from a replica: its usable replicas, the newest first. No other rule
  /// applies then.
  std::vector<usable_replica> replicas{};
  std::uint64_t sync_interval_ms = 0;
};

/// Returns a verdict about every member, or about every replica if the move has replicas.
placement rank_move(const fleet& members, const planned_move& move);
/// Chooses the newest replica, and rejects the replicas that are more than one sync interval older.
placement rank_replicas(const planned_move& move);

/// A request to plan the moves that even out the load of the members.
struct balance_request {
  std::vector<host> hosts;  ///< with a fresh measurement
  std::vector<movable> instances;
  balance_rules rules;
};
std::vector<shift> plan_shifts(const fleet& members, const balance_request& request);

}  // namespace muster::scheduler

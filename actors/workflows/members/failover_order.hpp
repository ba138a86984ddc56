#pragma once
#include "actors/workflows/context.hpp"

/// Orders the failovers of the instances of one member.
namespace muster::failover {

struct failover_task {
  instance row;
  /// Gives the instance to its new owner, which starts it. Returns whether that has succeeded.
  std::function<bool()> hand_over;
};

/// Runs the tasks in the order of `boot.autostart.priority`, those of equal priority in parallel.
/// Each priority waits until the instances before it run or have failed to start, but only briefly
/// for instances that make no progress. Returns when all tasks have ended.
/// @param deadline after this time, no priority waits
void run_in_priority_order(const workflows::context& ctx, const state_view& s,
                           std::vector<failover_task> all, workflows::clock::time_point deadline);

}  // namespace muster::failover

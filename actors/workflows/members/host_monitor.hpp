#pragma once
#include "actors/reconcile/periodic_settings.hpp"
#include "actors/workflows/context.hpp"

namespace muster::workflows {

/// Returns the periodic task that reports, as a warning, that this member cannot start instances.
/// `start_obstacles` reads that warning. Runs on every member.
periodic_settings make_host_monitor(const context& ctx, raft::stop_member stop);

}  // namespace muster::workflows

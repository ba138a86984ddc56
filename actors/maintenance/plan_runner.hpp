#pragma once
#include "actors/reconcile/periodic_settings.hpp"
#include "actors/workflows/context.hpp"

namespace muster::maintenance {

/// Returns the periodic task that advances the maintenance plan. The member whose turn it is
/// carries out its own steps; the leader assigns the turns and enforces the timeout.
workflows::periodic_settings make_plan_runner(const workflows::context& ctx,
                                              raft::stop_member stop);

}  // namespace muster::maintenance

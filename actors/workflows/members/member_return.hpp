#pragma once
#include "actors/reconcile/periodic_settings.hpp"
#include "actors/workflows/context.hpp"

namespace muster::workflows {

/// Returns the periodic task that returns this member to service after it was lost, and continues
/// an interrupted evacuation or restore. Runs on every member.
periodic_settings make_member_return(const context& ctx, raft::stop_member stop);

}  // namespace muster::workflows

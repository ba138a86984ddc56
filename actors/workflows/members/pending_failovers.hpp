#pragma once
#include "actors/reconcile/periodic_settings.hpp"
#include "actors/workflows/context.hpp"

namespace muster::workflows {

/// Returns the leader's periodic task that ends each `pending_failover` when the lease of the
/// former member has ended, and promotes the replicas of a member that was removed by force.
periodic_settings make_pending_failovers(const context& ctx, raft::stop_member stop);

}  // namespace muster::workflows

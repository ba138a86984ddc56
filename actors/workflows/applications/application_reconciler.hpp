#pragma once
#include "actors/workflows/context.hpp"
#include "actors/workflows/periodic.hpp"

namespace muster::workflows {

/// Returns the periodic task that, on the leader, reconciles the replicas of all applications and
/// warns about load balancer backends that name no application.
periodic_settings make_application_reconciler(const context& ctx, raft::stop_member stop);

}  // namespace muster::workflows

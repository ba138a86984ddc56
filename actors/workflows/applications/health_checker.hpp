#pragma once
#include "actors/workflows/context.hpp"
#include "actors/workflows/periodic.hpp"

namespace muster::workflows {

inline constexpr const char* application_unhealthy = "Application container is unhealthy";

/// Watches the application containers and replicas of this member: runs their health and readiness
/// checks, stores the results in their records, restarts unhealthy ones, and collects their output.
periodic_settings make_health_checker(const context& ctx, raft::stop_member stop);

}  // namespace muster::workflows

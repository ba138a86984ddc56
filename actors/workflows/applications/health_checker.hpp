#pragma once
#include "actors/workflows/context.hpp"
#include "actors/workflows/periodic.hpp"

namespace muster::workflows {

inline constexpr const char* application_unhealthy = "Application container is unhealthy";

/// Returns the periodic task that watches this member's application containers and replicas. The
/// task runs their health and readiness checks, stores the results in their records, restarts
/// unhealthy containers, and collects their output.
periodic_settings make_health_checker(const context& ctx, raft::stop_member stop);

}  // namespace muster::workflows

#pragma once
#include "actors/workflows/context.hpp"
#include "actors/workflows/periodic.hpp"

namespace muster::workflows {

inline constexpr const char* application_unhealthy = "Application container is unhealthy";

/// Application containers of this member with `oci.healthcheck` are asked whether they are well.
/// Their records say what was found; one that is not is ended, if it is started again then.
periodic_settings health_keeper_of(const context& ctx, raft::stop_member stop);

}  // namespace muster::workflows

#pragma once
#include "actors/workflows/context.hpp"
#include "actors/workflows/periodic.hpp"

namespace muster::workflows {

inline constexpr const char* application_lacks = "Application is not as its profile says";

/// While this member leads, profiles with `application.replicas` have so many instances of their
/// `application.image`.
periodic_settings application_keeper_of(const context& ctx, raft::stop_member stop);
/// A replica of this member that leaves is shut down and deleted; one that has never run is
/// started. Blocks.
status settle_replica(const context& ctx, const caller& by, const row_key& key);

}  // namespace muster::workflows

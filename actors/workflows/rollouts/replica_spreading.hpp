#pragma once
#include "actors/workflows/context.hpp"

namespace muster::workflows {

/// Marks a replica that the rollout replaces like a replica on an evacuated member.
inline constexpr const char* replica_displaced_key = "volatile.application.displaced";

/// Spreads the applications again after this member was evacuated: replaces replicas on members
/// that have at least two more than this member. A replica that cannot be replaced keeps running,
/// which is logged. Blocks.
status spread_replicas_again(const context& ctx);

}  // namespace muster::workflows

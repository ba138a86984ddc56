#pragma once
#include "actors/fence/healer_settings.hpp"
#include "actors/workflows/context.hpp"

namespace muster::workflows {

/// Returns the healer's settings for a running member.
fence::healer_settings make_healer_settings(const context& ctx, raft::stop_member stop);

}  // namespace muster::workflows

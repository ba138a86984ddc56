#pragma once
#include "actors/images/refresher_settings.hpp"
#include "actors/workflows/context.hpp"

namespace muster::workflows {

/// Returns the refresher's settings for a running member.
refresher_settings make_refresher_settings(const context& ctx, raft::stop_member stop);

}  // namespace muster::workflows

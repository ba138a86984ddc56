#pragma once
#include "actors/workflows/context.hpp"

namespace muster::workflows {

/// Detaches the shared disks of a stopped instance, and makes the member `to` their owner.
status hand_over_shared(const context& ctx, const caller& by, const instance& i, const member& to);

}  // namespace muster::workflows

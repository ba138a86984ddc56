#pragma once
#include "actors/workflows/context.hpp"

namespace muster::workflows {

/// Detaches the shared disks of a stopped instance, and makes the member `to` their owner.
status hand_over_shared(const context& ctx, const caller& by, const instance& i, const member& to);
/// Makes `to` the owner of a stopped instance with shared disks. That member revokes the access of
/// the offline owner.
status take_from_offline_member(const context& ctx, const caller& by, const instance& i,
                                const member& to);

}  // namespace muster::workflows

#pragma once
#include "actors/instances/instances_actor.hpp"

namespace muster::instances {

/// Returns whether a member that was declared dead, removed or replaced may still run the instance.
bool has_former_lease(const state_view& s, object_id instance);
/// Checks that no such member may run the instance any more.
/// @param may_wait whether to block for a lease that ends soon
/// @errors errc::busy
status await_former_lease(const instances_settings& with, const instance& row, bool may_wait);

}  // namespace muster::instances

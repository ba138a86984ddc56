#pragma once
#include "actors/instances/vms/hotplug.hpp"

/// Applies configuration changes to a running virtual machine.
namespace muster::instances::vms {

/// Applies each change on its own, filters first. `has` records what was done, and what failed.
/// For the helper, which holds the instance's lock.
/// @errors errc::refused names every change that failed
status apply_configuration(const hotplug_context& w, hardware& has);
/// Connects the NICs and forwards of a VM that has been moved here. A failure does not stop the
/// guest: it is recorded in `has`, and the next `apply_configuration` tries again.
void connect_after_move(const container& c, hardware& has);
/// Returns whether `apply_configuration` has nothing to do.
bool is_configuration_applied(const container& c);

}  // namespace muster::instances::vms

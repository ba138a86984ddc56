#pragma once
#include "tools/box/qemu/hotplug.hpp"

/// Applies configuration changes to a running virtual machine.
namespace muster::instances::vms {

/// Applies each configuration change to the running VM independently, the NICs' filters first.
/// Records in `has` what was done and what failed. Runs in the helper process, which holds the
/// instance's lock.
/// @errors errc::refused names every change that failed
status apply_configuration(const hotplug_context& w, hardware& has);
/// Connects the NICs and proxy devices of a VM that was live-migrated to this member. A failure
/// does not stop the guest: it is recorded in `has`, and the next `apply_configuration` tries
/// again.
void connect_after_move(const virtual_machine& c, hardware& has);

}  // namespace muster::instances::vms

#pragma once
#include "schemas/state_view.hpp"

/// Resolves the gpu, pci, usb and unix-hotplug devices of an instance to this member's hardware.
namespace muster::instances {

/// Returns a unix-char or unix-block device for each device file that a container's devices select
/// now.
device_map selected_device_files(const state_view& s, const instance& row,
                                 const device_map& devices, const std::string& data_dir);

/// Returns the value of `vm_part::host_devices` for a VM.
device_map claimed_host_devices(const state_view& s, const instance& row);

}  // namespace muster::instances

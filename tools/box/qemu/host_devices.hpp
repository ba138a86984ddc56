#pragma once
#include "tools/box/qemu/hotplug.hpp"

namespace muster::instances::vms {

/// Adds a PCI or USB device of the host to the VM.
status plug_host_device(const hotplug_context& w, const std::string& name, const vm_device& one);

}  // namespace muster::instances::vms

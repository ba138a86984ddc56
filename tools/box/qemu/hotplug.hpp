#pragma once
#include "actors/host/qemu/hardware.hpp"
#include "actors/host/qemu/qmp.hpp"
#include "actors/host/qemu/running_vm.hpp"
#include "tools/box/qemu/device_options.hpp"

#include <algorithm>

/// The context for adding CPUs, memory, disks and NICs to a VM. They are added in the same way
/// before boot, on the target of a move, and at run time. Runs in the helper process, which holds
/// the instance's lock.
namespace muster::instances::vms {

struct hotplug_context {
  const virtual_machine& c;
  std::string directory;  ///< the VM's run directory
  std::string tree;       ///< the directory with the VM's files
  qmp& to;
  const base_hardware& base;
};

/// Adds all hardware to a VM that has not started yet, and leaves its NICs unconnected. Missing
/// optional devices are marked as absent.
/// @errors errc::refused names the device
status assemble(const hotplug_context& w, hardware& all);
/// Connects the VM's NICs to their networks, and applies the NAT rules of its proxy devices.
status connect_all(const virtual_machine& c);

template <class Device>
const Device* find_device(const std::vector<Device>& all, const std::string& name) {
  const auto at = std::ranges::find(all, name, &Device::device);
  return at == all.end() ? nullptr : &*at;
}
/// Opens the file or block device of a disk.
/// @errors errc::not_found, errc::refused
/// @param own_file the path of the root disk or of a generated CD-ROM
result<int> open_disk(const virtual_machine& c, const std::string& name, const vm_device& one,
                      const std::string& own_file);
/// Opens a disk's host path. Symbolic links cannot leave the directory that the project may access.
int open_host_disk(const disk& d, int flags);
/// Returns whether the error means that the source of a disk with `required=false` is missing.
bool may_be_absent(const virtual_machine& c, const std::string& name, const failure& why);
/// Returns the value of QEMU's option `aio` for this host.
std::string disk_io_engine();
/// Returns `n`. For a bridged NIC, the MTU is replaced by the MTU that the running guest uses.
nic with_running_mtu(nic n, const vm_device& running);

/// Adds a device to the VM. A disk with `required=false` whose source is missing is skipped, and
/// its slot is set to `absent_slot`.
status plug_device(const hotplug_context& w, const std::string& name, vm_device& one);
/// Asks QEMU whether the device exists.
result<bool> is_plugged(qmp& to, const std::string& name, const vm_device& one);
/// Removes a device from the VM, which may need the guest's consent. After a timeout,
/// `one.is_leaving` is set.
status unplug_device(const hotplug_context& w, const std::string& name, vm_device& one,
                     std::chrono::seconds timeout);
/// Closes the file or tap of a device that has been unplugged.
status release_backing(const hotplug_context& w, const std::string& name, const vm_device& one);
/// Applies the size and the rate limits of a disk.
status apply_disk_settings(const hotplug_context& w, const std::string& name, const vm_device& one);
/// Reports a lost and restored carrier to the guest, so that it asks for a new address.
status toggle_link(qmp& to, const std::string& name, const vm_device& one);
/// Adds or removes vCPUs until the VM has `wanted`.
/// @param has the current number of vCPUs, updated after each step
status set_cpus(qmp& to, std::uint64_t& has, std::uint64_t wanted, std::chrono::seconds timeout);
/// Sets the guest's memory to `mib`: hot-plugs a memory module to grow it, and inflates the balloon
/// to shrink it.
status set_memory(qmp& to, base_hardware& has, std::uint64_t mib);
/// Applies the NAT rules of each proxy device independently, and returns the failures by device.
std::map<std::string, failure> apply_forwards(const virtual_machine& c);

/// Sets the carrier that the guest sees on a NIC.
status set_link(qmp& to, const std::string& name, const vm_device& one, bool is_up);

}  // namespace muster::instances::vms

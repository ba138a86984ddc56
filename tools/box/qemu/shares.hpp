#pragma once
#include "actors/host/qemu/agent_messages.hpp"
#include "tools/box/qemu/hotplug.hpp"

/// Directories that a VM mounts by virtiofs. Each has a virtiofsd process, which exits when QEMU
/// closes its connection.
namespace muster::instances::vms {

/// Starts virtiofsd, and adds the device to the VM.
/// @errors errc::not_found: the directory does not exist
status plug_share(const hotplug_context& w, const std::string& name, const vm_device& one);
/// Returns the content of a `mount` or `unmount` message for the shared directories among the
/// devices.
std::string mount_request(const vm_device_map& devices);
/// Asks muster's agent to mount or unmount the shared directories among the devices. Succeeds if
/// the guest does not run that agent.
/// @param run the VM's run directory
status ask_guest_about_shares(const std::string& run, message_type what,
                              const vm_device_map& devices);

/// Returns whether QEMU itself serves the directory by 9p, in place of virtiofsd.
inline bool uses_9p(const vm_device& one) { return value_in(one.attributes, "bus") == "9p"; }
/// Returns a detached mount of a device's directory, in which root's files belong to QEMU's user.
result<int> open_9p_directory(const virtual_machine& c, const std::string& name);

}  // namespace muster::instances::vms

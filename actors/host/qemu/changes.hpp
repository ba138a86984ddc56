#pragma once
#include "actors/host/qemu/hardware.hpp"

/// Compares a running virtual machine with its configuration. Does no I/O.
///
/// Each attribute of a device belongs to one class. A host-side attribute changes outside of QEMU,
/// a live one changes through QEMU, and a next-start one stays pending. No edit unplugs a device.
namespace muster::instances::vms {

constexpr const char* at_next_start = "takes effect at the next start";

enum class attribute_class : unsigned char { host_side, live, next_start };
/// Returns how an attribute of a `vm_device` can change: on the host, through QEMU, or at the next
/// start.
attribute_class class_of_attribute(std::string_view name);

/// Returns the running device with the host-side and live attributes of `wanted`.
vm_device with_live_attributes(const vm_device& running, const vm_device& wanted);
/// Renames the root disk in the device map `running` to the device name that the root disk has in
/// `wanted`.
void follow_root_rename(vm_device_map& running, const vm_device_map& wanted);
/// Returns whether all settings that can be changed while the VM runs have their configured values.
bool matches_configuration(const hardware& has, const virtual_machine& c,
                           std::uint64_t server_bytes);

/// Returns the key for a device in `hardware::failed` and in `pending_changes`: "devices.NAME".
std::string device_subject(const std::string& device);
/// Returns the configured values that the running VM does not have, each with the reason. The names
/// are instance keys, "devices.NAME" or "devices.NAME.KEY".
string_map pending_changes(const hardware& has, const virtual_machine& c,
                           std::uint64_t server_bytes);
/// Returns what prevents a live migration of the VM, such as a device that another member could not
/// recreate. Returns an empty string if there is no obstacle.
std::string live_move_obstacle(const hardware& has, const virtual_machine& c);

/// Gives the hardware of a saved memory the host-side settings of `c`.
/// @errors errc::refused: the guest would see other hardware
status adapt_saved_hardware(hardware& saved, const virtual_machine& c, std::uint64_t server_bytes);

}  // namespace muster::instances::vms

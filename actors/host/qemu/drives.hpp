#pragma once
#include "schemas/box/container.hpp"

/// Parses the disk devices of VMs. Does no I/O.
namespace muster::instances::vms {

/// The API refuses invalid values. An invalid value in an existing record counts as unset.
/// @param attached the custom volume that the device names, or null
drive parse_drive(const std::string& name, const string_map& device,
                  const volume* attached = nullptr);

/// Returns the size that the root disk must have.
std::uint64_t root_disk_bytes(const vm_part& vm);
/// Returns whether the size of the root disk is configured, rather than the default.
bool has_root_disk_size(const vm_part& vm);
/// Returns the size of the root disk among the expanded devices of a VM.
std::uint64_t root_bytes_of(const device_map& devices);

}  // namespace muster::instances::vms

#pragma once
#include "schemas/box/container.hpp"

/// Parses the `limits.*` keys of instances and disks. Does no I/O.
///
/// The API refuses invalid values. An invalid value in an existing record counts as unset, so that
/// the instance still starts.
namespace muster::instances::limit_text {

/// Parses "512MiB" or "50%". Returns nothing if the text is invalid.
std::optional<memory_size> parse_memory(std::string_view text);
/// Parses "50%" or "25ms/100ms". Returns nothing if the text is invalid.
std::optional<cpu_allowance> parse_allowance(std::string_view text);

cpu_limits parse_cpu_limits(const string_map& config);
container_limits parse_container_limits(const string_map& config);
vm_limits parse_vm_limits(const string_map& config);
/// Sets all limits that `c.config` defines, for the kind of `c`.
void assign_limits(container& c);

/// Returns the I/O limits of a VM's disk device as the hardware file stores them. That file
/// outlives an upgrade, so the form must not change.
string_map to_drive_record(const string_map& device);
/// @param direction "read" or "write"
drive_throttle from_drive_record(const string_map& record, const std::string& direction);

}  // namespace muster::instances::limit_text

#pragma once
#include "schemas/basic/result.hpp"

#include <cstdint>
#include <optional>
#include <string>

/// The faults of a VM whose QEMU process still runs. The VM's monitor records each fault as an
/// empty file in the run directory, which needs no data block in a full pool.
namespace muster::instances::vms {

enum class vm_fault : std::uint8_t { halted, panicked, share_lost, tpm_lost, out_of_space };

/// Records whether the VM has the fault.
/// @param run the VM's run directory
status set_fault(const std::string& run, vm_fault which, bool is_present);
bool has_fault(const std::string& run, vm_fault which);
/// Returns the most severe recorded fault.
std::optional<vm_fault> find_fault(const std::string& run);
std::string describe_fault(vm_fault which);
/// Returns whether only a restart of the VM ends the fault.
inline bool is_crash(vm_fault which) { return which != vm_fault::out_of_space; }

}  // namespace muster::instances::vms

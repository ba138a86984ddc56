#pragma once
#include "actors/host/qemu/hardware.hpp"

/// The file in the run directory that records the hardware of a running VM.
namespace muster::instances::vms {

constexpr const char* hardware_name = "/hardware";
/// The directory among a VM's files with a saved state from another server. It becomes
/// `saved_state_name` only if the client may bring one.
constexpr const char* received_state_name = "/state.new";

status store_hardware(const std::string& directory, const hardware& of);
/// Reads the hardware file from a VM's run directory.
/// @errors errc::not_found, errc::bad_request
result<hardware> load_hardware(const std::string& directory);

/// Whether the guest's file systems were frozen for the last copy of its disks.
struct copy_outcome {
  bool is_frozen = false;
  bool is_fault = false;  ///< an agent is running but did not freeze the file systems in time
  std::string reason;     ///< why the file systems were not frozen
};
/// Stores the outcome of a disk copy for musterd to report.
/// @param directory the instance's directory
status store_copy_outcome(const std::string& directory, const copy_outcome& of);
std::optional<copy_outcome> load_copy_outcome(const std::string& directory);

}  // namespace muster::instances::vms

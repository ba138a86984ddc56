#pragma once
#include "actors/host/qemu/qmp.hpp"

#include <initializer_list>

/// Requests to muster-scriptlet. That process has no privileges and no files, so it parses the UEFI
/// variables that guests write, and runs QEMU scriptlets. See tools/scriptlet/vm_requests.go.
namespace muster::instances::vms {

/// Sends a command with its arguments to a new process, and returns the parts of the answer.
/// @param parts_min the least number of parts in a valid answer
/// @param log the file for a scriptlet's messages
/// @param qemu receives a scriptlet's QMP commands
/// @errors errc::bad_request: the input is invalid, or the scriptlet has failed
result<std::vector<std::string>> ask_confined(std::initializer_list<std::string_view> request,
                                              std::size_t parts_min, const std::string& log = {},
                                              qmp* qemu = nullptr);

/// Returns the keys `initial.*`, which define UEFI variables.
string_map initial_variables_of(const string_map& config);
/// Validates `initial.*`, `raw.qemu.conf` and `raw.qemu.scriptlet`.
status check_confined_keys(const string_map& config);

}  // namespace muster::instances::vms

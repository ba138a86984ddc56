#pragma once
#include <string>

/// Answers the requests for muster's agent by means of qemu-guest-agent. The VM's monitor runs each
/// function in a process of its own, so a guest is thawed even if the requester dies. `run` is the
/// VM's run directory.
namespace muster::instances::vms {

/// Serves the request on the connection `client`.
void serve_through_qga(const std::string& run, int client);
/// Asks the guest to power off.
void shut_down_through_qga(const std::string& run);

}  // namespace muster::instances::vms

#pragma once
#include "actors/instances/drivers/drivers.hpp"
#include "schemas/applications.hpp"

namespace muster::instances {

/// Runs one health check on a running container. Blocks the calling thread. Needs a dedicated
/// thread, which may stay in the container's network namespace.
/// @param output a file descriptor for a command's output
/// @errors errc::refused describes the failed check
status probe_health(const instance_drivers& drivers, const container& c, const health_check& how,
                    int output = -1);
/// Tests a TCP connection to an IPv4 address from the network namespace of the process `init`. The
/// calling thread stays in that namespace.
status probe_tcp(pid_t init, const std::string& address, unsigned port);

/// Like `probe_tcp`, for a TCP or HTTP health check.
status probe_address(pid_t from, const std::string& address, const health_check& how);

}  // namespace muster::instances

#pragma once
#include "storage/instances/container_files.hpp"

/// Reads which devices a running container has.
namespace muster::instances {

/// Returns the devices of the container with this init process. Returns nothing if an earlier
/// release started the container.
std::optional<container> devices_of(const container& c, pid_t init);
/// Returns whether the running container has the devices of `c`, or its devices are unknown.
bool has_devices(const container& c, pid_t init);

/// Returns the file that identifies the process of a proxy device.
std::string proxy_mark_path(const container& c, const proxy& p);
process_mark load_proxy_mark(const container& c, const proxy& p);
/// Returns whether the proxy device's process is alive, or its NAT rules are stored.
bool is_served(const container& c, const proxy& p);

}  // namespace muster::instances

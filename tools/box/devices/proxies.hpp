#pragma once
#include "schemas/box/container.hpp"
#include "tools/box/files/mounts.hpp"

#include <sys/types.h>

/// Proxy devices: a process for each takes connections on one side of a container's border and
/// makes them on the other. For the helper process.
namespace muster::instances {

/// It listens when this returns, and ends with the container. @errors errc::refused
status plug(const container& c, const proxy& p, pid_t init, const id_range& ids);
/// With its connections.
status unplug(const container& c, const proxy& p);

}  // namespace muster::instances

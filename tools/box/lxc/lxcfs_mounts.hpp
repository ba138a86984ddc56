#pragma once
#include "schemas/basic/result.hpp"
#include "schemas/box/container.hpp"

#include <sys/types.h>

namespace muster::instances {

/// Replaces a running container's mounts of an earlier lxcfs process with mounts of the current
/// one.
status renew_lxcfs(pid_t init, bool is_privileged);

/// Starts an LXCFS process for this container alone. The process exits when its last mount is gone.
status start_own_lxcfs(const container& c);

}  // namespace muster::instances

#pragma once
#include "schemas/basic/result.hpp"

#include <sys/types.h>

namespace muster::instances {

/// Replaces a running container's mounts of an earlier lxcfs process with mounts of the current
/// one.
status renew_lxcfs(pid_t init, bool is_privileged);

}  // namespace muster::instances

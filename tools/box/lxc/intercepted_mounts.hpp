#pragma once
#include "schemas/box/container.hpp"
#include "tools/box/lxc/intercepted_caller.hpp"

/// Mounts the file systems of a container's `mount_policy`.
namespace muster::instances {

/// Returns 0, an error number or `left_to_kernel`. Moves this process into the container.
int perform_mount(const container& c, const intercepted_call& call);

}  // namespace muster::instances

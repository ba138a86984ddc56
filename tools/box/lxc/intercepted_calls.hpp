#pragma once
#include "schemas/box/container.hpp"
#include "tools/box/lxc/intercepted_caller.hpp"

#include <linux/seccomp.h>
#include <sys/types.h>

/// Performs the system calls that `security.syscalls.intercept.*` allows, on behalf of a process in
/// a container.
namespace muster::instances {

/// Returns 0, an error number or `left_to_kernel`. Changes the credentials of this process, and may
/// block on files of the container.
int perform_call(const container& c, const intercepted_call& call);

}  // namespace muster::instances

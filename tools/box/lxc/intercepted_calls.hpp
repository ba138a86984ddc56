#pragma once
#include "schemas/box/container.hpp"

#include <linux/seccomp.h>
#include <sys/types.h>

/// Performs the system calls that `security.syscalls.intercept.*` allows, on behalf of a process in
/// a container.
namespace muster::instances {

struct intercepted_call {
  seccomp_notif what;
  pid_t init;
  int process;  ///< the caller's directory in /proc
  int memory;   ///< the caller's /proc/PID/mem
};

/// The outcome for a call that muster does not perform. The kernel then handles it with the
/// caller's own rights.
constexpr int left_to_kernel = 255;

/// Returns 0, an error number or `left_to_kernel`. Changes the credentials of this process, and may
/// block on files of the container.
int perform_call(const container& c, const intercepted_call& call);

}  // namespace muster::instances

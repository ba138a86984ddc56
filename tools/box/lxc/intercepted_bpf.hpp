#pragma once
#include "tools/box/lxc/intercepted_caller.hpp"

/// `security.syscalls.intercept.bpf.devices`.
namespace muster::instances {

/// Loads a program of the device cgroup for the caller, who can attach it without help. Returns 0,
/// an error number or `left_to_kernel`.
int load_device_program(const intercepted_call& call);

}  // namespace muster::instances

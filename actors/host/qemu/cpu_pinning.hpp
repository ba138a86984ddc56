#pragma once
#include "schemas/box/container.hpp"

#include <set>
#include <sys/types.h>

/// Binds the vCPU threads of a QEMU process to the host's CPUs. An emulated VM has no such threads,
/// and is confined by its cgroup alone.
namespace muster::instances::vms {

/// Binds each vCPU to one of the CPUs, in order. An empty set releases the vCPUs.
status pin_vcpus(pid_t qemu, const std::set<std::uint64_t>& cpus);
/// Returns the CPUs that the kernel allows to each vCPU, or to "all" vCPUs of an emulated VM.
string_map vcpu_affinities(pid_t qemu);

}  // namespace muster::instances::vms

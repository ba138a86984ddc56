#pragma once
#include "schemas/basic/result.hpp"

#include <string>

namespace muster::instances::vms {

/// Asks QEMU which CPU flags and models it can provide: see `box::probe_cpu`.
status print_host_cpu(const std::string& accelerator);

}  // namespace muster::instances::vms

#pragma once
#include "schemas/tables.hpp"

#include <optional>
#include <string>

namespace muster::instances {

/// Returns whether the kernel has recently killed a process of the instance because the instance
/// had reached its own memory limit. The cgroups and their counters are gone when an instance has
/// ended, so this reads the kernel log. Returns nothing if that log is not readable.
std::optional<bool> has_exceeded_memory_limit(const std::string& data_dir, object_id id);

}  // namespace muster::instances

#pragma once
#include "schemas/tables.hpp"

#include <optional>
#include <string>

namespace muster::instances {

/// Returns whether a record of the kernel log says that a memory limit within the cgroup `tree` has
/// killed the process `victim`, or any process if `victim` is 0.
bool is_oom_kill(std::string_view record, const std::string& tree, int victim);

/// Returns whether the kernel has recently killed the instance's first process because the instance
/// had reached its own memory limit. The cgroups and their counters are gone when an instance has
/// ended, so this reads the kernel log. Returns nothing if that log is not readable.
/// @param init the pid of that process. Any process of the instance counts if the pid is 0, or if
/// musterd runs in a PID namespace, because the log has the host's pids.
std::optional<bool> has_exceeded_memory_limit(const std::string& data_dir, object_id id, int init);

}  // namespace muster::instances

#pragma once
#include "schemas/basic/result.hpp"
#include "schemas/box/container.hpp"

#include <sys/types.h>

/// Applies `limits.memory.oom_priority`.
namespace muster::instances {

/// Sets the OOM score adjustment of an instance's first process, and of the descendants that have
/// inherited it.
/// @errors errc::refused
status apply_oom_priority(pid_t first, const container& c);

/// Gives this process the OOM score adjustment of an instance's first process.
status inherit_oom_priority(pid_t first);

}  // namespace muster::instances

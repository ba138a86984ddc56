#pragma once
#include "actors/drills/rehearsal.hpp"

namespace muster::drills {

/// Starts the copy, and repeats its check until the check passes or `cluster.drill.timeout` is
/// over. Blocks.
/// @param requested replaces the instance's own check unless it is empty
status boot_and_check(rehearsal& drill, const std::string& requested);

}  // namespace muster::drills

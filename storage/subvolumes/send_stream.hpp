#pragma once
#include "schemas/basic/result.hpp"

#include <string>

namespace muster::storage {

/// Writes a read-only btrfs subvolume to the pipe `to`, as the input of `btrfs receive`. Holes stay
/// holes, except in the differences that a kernel before Linux 6.0 reports.
/// @param parent if not empty, only the differences from this subvolume are sent
status send_subvolume(const std::string& snapshot, const std::string& parent, int to);

}  // namespace muster::storage

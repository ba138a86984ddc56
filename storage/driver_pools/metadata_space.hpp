#pragma once
#include <algorithm>
#include <cstdint>

namespace muster::storage {

/// Returns the space that a volume driver reserves for a pool's own file system, so that volumes
/// can be moved to the trash of a full pool. ZFS demands tens of MiB for a single rename.
constexpr std::uint64_t reserved_for_metadata(std::uint64_t capacity) {
  return std::min<std::uint64_t>(capacity / 4, 256 << 20);
}

}  // namespace muster::storage

#pragma once
#include <algorithm>
#include <array>
#include <sys/sysmacros.h>
#include <sys/types.h>

namespace muster::storage {

/// Returns whether a container may own a file for this character device: null, zero, full, random,
/// urandom or tty. The device 5:1 would be the host's console.
inline bool is_harmless_device(dev_t number) {
  const std::array<dev_t, 6> harmless{makedev(1, 3), makedev(1, 5), makedev(1, 7),
                                      makedev(1, 8), makedev(1, 9), makedev(5, 0)};
  return std::ranges::count(harmless, number) != 0;
}

}  // namespace muster::storage

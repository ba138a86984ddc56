#pragma once
#include <cerrno>
#include <string_view>
#include <unistd.h>

namespace muster::storage {

/// Writes all bytes, blocking if necessary. Returns false and sets errno on failure.
inline bool write_all(int fd, std::string_view bytes) {
  while (!bytes.empty()) {
    const auto n = ::write(fd, bytes.data(), bytes.size());
    if (n < 0 && errno == EINTR) continue;
    if (n <= 0) return false;
    bytes.remove_prefix(static_cast<std::size_t>(n));
  }
  return true;
}

}  // namespace muster::storage

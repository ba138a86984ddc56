#pragma once
#include "schemas/basic/streams.hpp"
#include "storage/disk/descriptor.hpp"

#include <cstring>

namespace muster::storage {

/// Passes the whole file to `take`, in chunks. `fd` may be the result of a failed `open`.
inline status read_all(int fd, const std::string& name, const part_sink& take) {
  std::string chunk(std::size_t{1} << 18, '\0');
  for (std::uint64_t at = 0;;) {
    const auto bytes = fd < 0 ? std::nullopt : read_at(fd, at, chunk.data(), chunk.size());
    if (!bytes)
      return fail(errc::unavailable, "Failed to read " + name + ": " + std::strerror(errno));
    if (*bytes == 0) return ok();
    MUSTER_TRY(take({chunk.data(), *bytes}));
    at += *bytes;
  }
}

}  // namespace muster::storage

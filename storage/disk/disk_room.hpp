#pragma once
#include "schemas/basic/result.hpp"

#include <cstdint>
#include <optional>
#include <string>

namespace muster::storage {

/// Bytes of a disk that only the log and the state may use: a twentieth of it, at most 10 GiB, and
/// 1 GiB where the disk has ten times that.
std::uint64_t reserve_of(std::uint64_t total_bytes);
/// Whether `bytes` more, beside the reserve, fit on the disk that holds `path`.
/// @errors errc::unavailable with how much is left.
status check_room(const std::string& path, std::uint64_t bytes);

struct disk_space {
  std::uint64_t free = 0;  ///< bytes, including the reserve
  std::uint64_t reserve = 0;
  std::uint64_t total = 0;
  std::uint64_t unused = 0;  ///< `free`, plus the bytes that only root may use
  std::uint64_t inodes = 0;
  std::uint64_t free_inodes = 0;
};
/// Returns nothing if `path` cannot be inspected.
std::optional<disk_space> space_of(const std::string& path);
/// Returns whether the directories that contain two paths are on the same file system.
bool is_same_disk(const std::string& one, const std::string& other);
/// Returns the bytes allocated below `directory`, counting hard links once. What cannot be read is
/// left out, so the result is a lower bound.
std::uint64_t allocated_bytes(const std::string& directory);

}  // namespace muster::storage

#include "storage/disk/disk_room.hpp"

#include "storage/driver_pools/metadata_space.hpp"
#include "storage/driver_pools/volume_pools.hpp"

#include <algorithm>
#include <filesystem>
#include <set>
#include <sys/stat.h>
#include <sys/statvfs.h>

namespace muster::storage {

namespace {

/// Like statvfs, but measures the whole pool if the path is in a pool of a volume driver.
bool measure_disk(const std::string& path, struct statvfs& disk) {
  const auto pool = volume_pool_at(path);
  if (::statvfs((pool ? pool->directory : path).c_str(), &disk) != 0) return false;
  if (!pool) return true;
  const auto [capacity, free] = stored_space(*pool);
  std::error_code failed;
  // A shared pool's unpacked images are on the member's own disk.
  if (pool->driver->shared() &&
      std::filesystem::canonical(path, failed).string().starts_with(pool->directory + "/images"))
    return true;
  if (free) {
    disk.f_blocks = capacity / disk.f_frsize;
    disk.f_bfree = disk.f_bavail = *free / disk.f_frsize;
    return true;
  }
  disk.f_blocks = std::max<std::uint64_t>(disk.f_blocks, capacity / disk.f_frsize);
  disk.f_bavail -=
      std::min<std::uint64_t>(disk.f_bavail, reserved_for_metadata(capacity) / disk.f_frsize);
  disk.f_bfree = disk.f_bavail;
  return true;
}

}  // namespace

std::uint64_t reserve_of(std::uint64_t total_bytes) {
  constexpr std::uint64_t gib = 1ULL << 30;
  const auto least = std::min(gib, total_bytes / 10);
  return std::clamp(total_bytes / 20, least, 10 * gib);
}

status check_room(const std::string& path, std::uint64_t bytes) {
  struct statvfs disk{};
  if (!measure_disk(path, disk)) return ok();  // whoever writes there finds out
  const auto free = std::uint64_t{disk.f_bavail} * disk.f_frsize;
  const auto reserve = reserve_of(std::uint64_t{disk.f_blocks} * disk.f_frsize);
  if (disk.f_files != 0 && disk.f_favail <= 1000)
    return fail(errc::unavailable, "No space left on the disk of " + path + ": only " +
                                       std::to_string(disk.f_favail) +
                                       " inodes are free; delete some files and try again");
  if (free >= reserve && free - reserve >= bytes) return ok();
  return fail(errc::unavailable,
              "No space left on the disk of " + path + ": " + std::to_string(free >> 20) +
                  " MiB are free, of which " + std::to_string(reserve >> 20) +
                  " MiB are reserved for muster's own records; free some space and try again");
}

std::optional<disk_space> space_of(const std::string& path) {
  struct statvfs disk{};
  if (!measure_disk(path, disk)) return std::nullopt;
  const std::uint64_t block = disk.f_frsize;
  return disk_space{.free = disk.f_bavail * block,
                    .reserve = reserve_of(disk.f_blocks * block),
                    .total = disk.f_blocks * block,
                    .unused = disk.f_bfree * block,
                    .inodes = disk.f_files,
                    .free_inodes = disk.f_ffree};
}

/// The paths themselves may be btrfs subvolumes, which each have their own device number.
bool is_same_disk(const std::string& one, const std::string& other) {
  struct stat first{};
  struct stat second{};
  return ::stat(std::filesystem::path(one).parent_path().c_str(), &first) == 0 &&
         ::stat(std::filesystem::path(other).parent_path().c_str(), &second) == 0 &&
         first.st_dev == second.st_dev;
}

std::uint64_t allocated_bytes(const std::string& directory) {
  constexpr std::uint64_t sector_bytes = 512;
  std::uint64_t bytes = 0;
  std::set<std::pair<dev_t, ino_t>> linked;
  std::error_code unreadable;
  std::filesystem::recursive_directory_iterator at(directory, unreadable);
  for (; !unreadable && at != decltype(at)(); at.increment(unreadable)) {
    struct stat file{};
    if (::lstat(at->path().c_str(), &file) != 0) continue;
    if (S_ISDIR(file.st_mode) || file.st_nlink == 1 ||
        linked.emplace(file.st_dev, file.st_ino).second)
      bytes += static_cast<std::uint64_t>(file.st_blocks) * sector_bytes;
  }
  return bytes;
}

}  // namespace muster::storage

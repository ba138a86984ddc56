#include "storage/sizes/counted_folder.hpp"

#include "storage/disk/descriptor.hpp"
#include "storage/driver_volumes/volumes.hpp"
#include "storage/sizes/counts.hpp"
#include "storage/sizes/driver_limits.hpp"
#include "storage/write_error_watch.hpp"

#include <algorithm>
#include <chrono>
#include <fcntl.h>
#include <filesystem>
#include <sys/stat.h>
#include <unistd.h>

namespace muster::storage {

namespace {

constexpr const way_to_count* ways[]{&subvolumes::way, &projects::way};

/// The first that `fits`; null: none.
const way_to_count* find_way(bool (*way_to_count::*fits)(int), int folder) {
  for (const auto* way : ways)
    if (folder >= 0 && (way->*fits)(folder)) return way;
  return nullptr;
}

/// Null: it is not counted. @param folder or -1
const way_to_count* way_of(int folder) { return find_way(&way_to_count::is_one, folder); }

descriptor open_folder(const std::string& path) {
  return descriptor(::open(path.c_str(), O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC));
}

}  // namespace

result<bool> make_counted(const std::string& folder, const string_map& config) {
  const std::filesystem::path path = folder;
  const descriptor above(::open(path.parent_path().c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (above.fd < 0) return system_refuses("cannot open " + path.parent_path().string());
  if (::geteuid() != 0) return false;
  if (pool_for_anchor(folder)) {
    const auto made = create_volume(folder, config, prepare_limits);
    return made ? result<bool>(true) : made.error();
  }
  const auto* way = find_way(&way_to_count::is_possible, above.fd);
  if (!way) return false;
  auto made = way->make(above.fd, path.filename());
  return made ? result<bool>(true) : made.error();
}

std::optional<status> try_clone(const std::string& counted, const std::string& folder) {
  if (const auto source = clone_source(counted, folder)) return clone_volume(*source, folder);
  const std::filesystem::path path = folder;
  const auto from = open_folder(counted);
  const descriptor above(::open(path.parent_path().c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  const auto* way = way_of(from.fd);
  if (above.fd >= 0 && way && way->make_like && way->make_like(from.fd, above.fd, path.filename()))
    return ok();
  return std::nullopt;
}

status clone_directory(const std::string& counted, const std::string& folder) {
  const auto cloned = try_clone(counted, folder);
  return cloned ? *cloned : system_refuses("cannot create " + folder);
}

bool is_counted(const std::string& folder) {
  return find_anchor(folder) || way_of(open_folder(folder).fd) != nullptr;
}

std::vector<std::string> forget_words(const std::string& folder) {
  const auto* way = find_way(&way_to_count::is_possible, open_folder(folder).fd);
  if (!way || way->forget.empty()) return {};
  auto words = way->forget;
  words.push_back(folder);
  return words;
}

namespace {

/// What changes in place takes some room for a while.
constexpr std::uint64_t spare_bytes = 256U << 10;

/// Who holds more than that goes on as before, and gets no more.
std::uint64_t held_least(const std::optional<counted_bytes>& now, std::uint64_t bytes_most) {
  if (bytes_most == 0 || !now || now->used <= bytes_most) return bytes_most;
  const auto needed = now->used + spare_bytes;
  return std::max(bytes_most, now->most == 0 ? needed : std::min(needed, now->most));
}

}  // namespace

std::uint64_t bytes_needed(const std::string& folder) {
  (void)write_error_watch(folder).sync().ok();  // it is counted once it is there
  if (const auto pool = volume_pool_at(folder)) (void)pool->driver->flush(*pool).ok();
  if (const auto now = bytes_in(folder)) return now->used + spare_bytes;
  constexpr std::uint64_t block = 512;
  std::uint64_t blocks = 0;
  std::error_code failed;
  std::filesystem::recursive_directory_iterator at(folder, failed);
  for (; !failed && at != std::filesystem::recursive_directory_iterator(); at.increment(failed)) {
    struct stat about{};
    if (::lstat(at->path().c_str(), &about) == 0)
      blocks += static_cast<std::uint64_t>(about.st_blocks);
  }
  return blocks * block + spare_bytes;
}

status hold_to_size(const std::string& counted, std::uint64_t size_bytes) {
  const auto now = bytes_in(counted);
  const auto bytes_most = held_least(now, size_bytes);
  if (now && now->most == bytes_most) return ok();
  if (const auto found = find_anchor(counted)) return limit_volume(*found, bytes_most);
  const auto it = open_folder(counted);
  if (it.fd < 0) return system_refuses("cannot open " + counted);
  const auto* way = way_of(it.fd);
  return way ? way->hold(it.fd, bytes_most)
             : system_refuses("cannot set a quota on the file system");
}

std::optional<counted_bytes> bytes_in(const std::string& folder) {
  if (const auto found = find_anchor(folder)) return usage_of(*found);
  const auto it = open_folder(folder);
  const auto* way = way_of(it.fd);
  return way ? way->bytes_in(it.fd) : std::nullopt;
}

std::optional<std::uint64_t> disk_usage(const std::string& directory) {
  if (const auto counted = bytes_in(directory)) return counted->used;
  if (find_anchor(directory)) return std::nullopt;
  const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds(2);
  std::uint64_t bytes = 0;
  std::error_code failed;
  std::filesystem::recursive_directory_iterator at(directory, failed);
  for (; !failed && at != std::filesystem::recursive_directory_iterator(); at.increment(failed)) {
    struct stat about{};
    if (::lstat(at->path().c_str(), &about) != 0 || std::chrono::steady_clock::now() > deadline)
      return std::nullopt;
    const auto names = S_ISDIR(about.st_mode) ? 1 : std::max<std::uint64_t>(about.st_nlink, 1);
    bytes += static_cast<std::uint64_t>(about.st_blocks) * S_BLKSIZE / names;
  }
  return failed ? std::nullopt : std::optional(bytes);
}

}  // namespace muster::storage

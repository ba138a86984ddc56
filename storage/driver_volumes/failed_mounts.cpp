#include "storage/driver_volumes/failed_mounts.hpp"

#include "storage/driver_volumes/anchors.hpp"
#include "storage/threads/resource_lock.hpp"

#include <algorithm>
#include <cstdio>
#include <cstring>
#include <filesystem>
#include <memory>
#include <mntent.h>
#include <sys/mount.h>
#include <sys/stat.h>

namespace muster::storage {

namespace {

struct mounted_file_system {
  std::string point;
  std::string type;
  std::string options;
};

/// Returns the mounts below a directory whose path has no symbolic links.
result<std::vector<mounted_file_system>> file_systems_below(const std::string& directory) {
  constexpr int line_bytes_max = 16384;
  const std::unique_ptr<std::FILE, int (*)(std::FILE*)> table(
      ::setmntent("/proc/self/mounts", "re"), ::endmntent);
  if (!table)
    return fail(errc::unavailable,
                std::string("Failed to open /proc/self/mounts: ") + std::strerror(errno));
  std::vector<mounted_file_system> all;
  std::vector<char> line(line_bytes_max);
  for (mntent one{}; ::getmntent_r(table.get(), &one, line.data(), line_bytes_max);)
    if (std::string_view(one.mnt_dir).starts_with(directory))
      all.push_back({one.mnt_dir, one.mnt_type, one.mnt_opts});
  return all;
}

bool has_mount_failed(const mounted_file_system& one) {
  if (one.type == "xfs") {
    struct stat about{};
    return ::stat(one.point.c_str(), &about) != 0 && errno == EIO;
  }
  const auto has = [&](const std::string& option) {
    return ("," + one.options + ",").contains("," + option + ",");
  };
  return (one.type == "ext4" || one.type == "btrfs") &&
         (has("ro") || has("emergency_ro") || has("shutdown")) && find_anchor(one.point);
}

}  // namespace

result<std::set<std::string>> failed_volumes_in(const std::string& pool_directory) {
  std::set<std::string> names;
  if (!volume_pool_at(pool_directory)) return names;
  std::error_code failed;
  const auto top = std::filesystem::canonical(pool_directory, failed).string() + "/";
  if (failed)
    return fail(errc::unavailable, "Failed to open " + pool_directory + ": " + failed.message());
  const auto mounts = file_systems_below(top);
  MUSTER_TRY(mounts);
  for (const auto& one : *mounts) {
    const auto name = one.point.substr(top.size());
    const auto depth = std::ranges::count(name, '/');
    const bool is_volume =
        name.starts_with("custom/") ? depth == 1 : name.starts_with("containers/") && depth == 2;
    if (is_volume && has_mount_failed(one)) names.insert(name);
  }
  return names;
}

status reset_failed_volume(const std::string& pool_directory, const std::string& name) {
  const auto path = pool_directory + "/" + name;
  const resource_lock alone(lock_kind::shared_disk, path, std::chrono::minutes(2));
  if (!alone)
    return fail(errc::busy,
                "timed out waiting for another operation on " + path + ": check the storage pool");
  const auto before = failed_volumes_in(pool_directory);
  MUSTER_TRY(before);
  if (!before->contains(name)) return ok();
  if (::umount2(path.c_str(), UMOUNT_NOFOLLOW) != 0)
    return fail(errc::busy, "Failed to unmount the failed file system on " + path + ": " +
                                std::strerror(errno) + ". End the processes that use it");
  const auto found = find_anchor(path);
  if (!found || found->pool.driver->shared()) return ok();
  MUSTER_TRY(found->mount());
  const auto after = failed_volumes_in(pool_directory);
  MUSTER_TRY(after);
  if (!after->contains(name)) return ok();
  return fail(errc::unavailable,
              "The file system on " + path +
                  " has failed again: check the kernel log and the pool's disks");
}

}  // namespace muster::storage

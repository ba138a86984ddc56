#include "storage/sizes/driver_limits.hpp"

#include "schemas/basic/units.hpp"
#include "storage/disk/descriptor.hpp"
#include "storage/driver_volumes/mount_points.hpp"
#include "storage/sizes/counts.hpp"

#include <algorithm>
#include <sys/statvfs.h>

namespace muster::storage {

namespace {

/// Returns the quotas of the file system on a block volume, or null for any other volume.
const way_to_count* quotas_of(const anchor& of) {
  const auto type = block_file_system_of(of.path);
  if (type.empty()) return nullptr;
  return type == "btrfs" ? &subvolumes::way : &projects::way;
}

/// Fails if the volume is not mounted, or if an access could block.
descriptor open_volume(const anchor& of) {
  const bool is_usable = outage_of(of.pool).empty() && is_mounted_on(of.path);
  return descriptor(is_usable ? ::open(of.path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC) : -1);
}

}  // namespace

status prepare_limits(const anchor& of) {
  if (quotas_of(of) != &projects::way) return ok();
  ::rmdir((of.path + "/lost+found").c_str());  // e2fsck creates the directory when it needs one
  return projects::assign_project(open_volume(of).fd, of.path);
}

status grow_block_volumes(const volume_pool& pool) {
  if (pool.driver->shared() && !pool.driver->facts().has_block_volumes) return ok();
  status grown = ok();
  for (const auto& point : mount_points_below(pool.directory)) {
    const auto found = block_file_system_of(point).empty() ? std::nullopt : find_anchor(point);
    const auto usage = found ? usage_of(*found) : std::nullopt;
    struct statvfs disk{};
    if (!usage || ::statvfs(point.c_str(), &disk) != 0) continue;
    const auto wanted =
        usage->most == 0 ? 2 * usage->used : std::min(usage->most, stored_space(pool).total);
    // statvfs reports the limit, rounded down to blocks, if the file system is larger.
    if ((disk.f_blocks + 1) * disk.f_frsize >= wanted) continue;
    if (auto done = pool.driver->grow(found->with_config()); !done) grown = done;
  }
  return grown;
}

status limit_volume(const anchor& of, std::uint64_t bytes) {
  const auto root = open_volume(of);
  if (root.fd < 0)
    return fail(errc::unavailable,
                "Failed to set the size of " + of.path + ": its storage is unavailable");
  if (const auto* quotas = quotas_of(of)) return quotas->hold(root.fd, bytes);
  MUSTER_TRY(of.set_attribute(limit_attribute, "unknown"));
  MUSTER_TRY(of.pool.driver->set_limit(of.pool, of.id, bytes, of.with_config().config));
  return of.set_attribute(limit_attribute, std::to_string(bytes));
}

std::optional<counted_bytes> usage_of(const anchor& of) {
  if (of.id.is_checkpoint) {
    const auto bytes = of.pool.driver->size_of(of.pool, of.id);
    return bytes ? std::optional(counted_bytes{*bytes}) : std::nullopt;
  }
  const auto root = open_volume(of);
  // btrfs has quotas only after the first limit was set.
  if (const auto* quotas = root.fd < 0 ? nullptr : quotas_of(of))
    if (const auto counted = quotas->bytes_in(root.fd); counted || quotas == &projects::way)
      return counted;
  struct statvfs disk{};
  if (::fstatvfs(root.fd, &disk) != 0) return std::nullopt;
  const std::uint64_t block = disk.f_frsize;
  // After an interrupted change, report a limit that differs from every request, so that it is set
  // again.
  const auto stored = of.attribute(limit_attribute);
  const auto limit =
      units::number(stored.empty() ? "0" : stored).value_or(disk.f_blocks * block + 1);
  return counted_bytes{
      of.pool.driver->used_bytes(of.with_config()).value_or((disk.f_blocks - disk.f_bfree) * block),
      limit};
}

}  // namespace muster::storage

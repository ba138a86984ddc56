#include "storage/sizes/driver_limits.hpp"

#include "schemas/basic/units.hpp"
#include "storage/disk/descriptor.hpp"
#include "storage/driver_volumes/mount_points.hpp"
#include "storage/sizes/counts.hpp"

#include <algorithm>
#include <sys/statvfs.h>

namespace muster::storage {

namespace {

/// A copy of the volume's size limit, so that reading the usage starts no program.
constexpr const char* limit_attribute = "limit";

/// Fails if the volume is not mounted, or if an access could block.
descriptor open_volume(const anchor& of) {
  const bool is_usable = outage_of(of.pool).empty() && is_mounted_on(of.path);
  return descriptor(is_usable ? ::open(of.path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC) : -1);
}

}  // namespace

status prepare_limits(const anchor& of) {
  if (!of.pool.driver->facts().has_block_volumes) return ok();
  ::rmdir((of.path + "/lost+found").c_str());  // e2fsck creates the directory when it needs one
  return projects::assign_project(open_volume(of).fd, of.path);
}

status grow_block_volumes(const volume_pool& pool) {
  if (!pool.driver->facts().has_block_volumes) return ok();
  status grown = ok();
  for (const auto& point : mount_points_below(pool.directory)) {
    const auto found = find_anchor(point);
    const auto usage = found ? usage_of(*found) : std::nullopt;
    struct statvfs disk{};
    if (!usage || ::statvfs(point.c_str(), &disk) != 0) continue;
    const auto wanted =
        usage->most == 0 ? 2 * usage->used : std::min(usage->most, stored_space(pool).total);
    // statvfs reports the limit, rounded down to blocks, if the file system is larger.
    if ((disk.f_blocks + 1) * disk.f_frsize >= wanted) continue;
    if (auto done = pool.driver->grow(pool, found->id); !done) grown = done;
  }
  return grown;
}

status limit_volume(const anchor& of, std::uint64_t bytes) {
  const auto root = open_volume(of);
  if (root.fd < 0)
    return fail(errc::unavailable,
                "Failed to set the size of " + of.path + ": its storage is unavailable");
  if (of.pool.driver->facts().has_block_volumes) return projects::way.hold(root.fd, bytes);
  auto done = of.set_attribute(limit_attribute, "unknown");
  if (done) done = of.pool.driver->set_limit(of.pool, of.id, bytes);
  return done ? of.set_attribute(limit_attribute, std::to_string(bytes)) : done;
}

std::optional<counted_bytes> usage_of(const anchor& of) {
  if (of.id.is_checkpoint) {
    const auto bytes = of.pool.driver->size_of(of.pool, of.id);
    return bytes ? std::optional(counted_bytes{*bytes}) : std::nullopt;
  }
  const auto root = open_volume(of);
  if (of.pool.driver->facts().has_block_volumes) return projects::way.bytes_in(root.fd);
  struct statvfs disk{};
  if (::fstatvfs(root.fd, &disk) != 0) return std::nullopt;
  const std::uint64_t block = disk.f_frsize;
  // After an interrupted change, report a limit that differs from every request, so that it is set
  // again.
  const auto stored = of.attribute(limit_attribute);
  const auto limit =
      units::number(stored.empty() ? "0" : stored).value_or(disk.f_blocks * block + 1);
  return counted_bytes{
      of.pool.driver->used_bytes(of.path).value_or((disk.f_blocks - disk.f_bfree) * block), limit};
}

}  // namespace muster::storage

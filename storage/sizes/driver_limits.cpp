#include "storage/sizes/driver_limits.hpp"

#include "schemas/basic/units.hpp"
#include "storage/driver_volumes/mount_points.hpp"

#include <sys/statvfs.h>

namespace muster::storage {

namespace {

/// A copy of the volume's size limit, so that reading the usage starts no program.
constexpr const char* limit_attribute = "limit";

}  // namespace

status limit_volume(const anchor& of, std::uint64_t bytes) {
  auto done = of.set_attribute(limit_attribute, "unknown");
  if (done) done = of.pool.driver->set_limit(of.pool, of.id, bytes);
  return done ? of.set_attribute(limit_attribute, std::to_string(bytes)) : done;
}

std::optional<counted_bytes> usage_of(const anchor& of) {
  if (of.id.is_checkpoint) {
    const auto bytes = of.pool.driver->size_of(of.pool, of.id);
    return bytes ? std::optional(counted_bytes{*bytes}) : std::nullopt;
  }
  struct statvfs disk{};
  if (!is_mounted_on(of.path) || ::statvfs(of.path.c_str(), &disk) != 0) return std::nullopt;
  const std::uint64_t block = disk.f_frsize;
  // After an interrupted change, report a limit that differs from every request, so that it is set
  // again.
  const auto stored = of.attribute(limit_attribute);
  const auto limit =
      units::number(stored.empty() ? "0" : stored).value_or(disk.f_blocks * block + 1);
  return counted_bytes{(disk.f_blocks - disk.f_bfree) * block, limit};
}

}  // namespace muster::storage

#include "actors/host/process/process.hpp"
#include "actors/pools/pool_driver.hpp"
#include "actors/pools/pool_places.hpp"
#include "actors/pools/volumes/shared_volumes.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/features.hpp"
#include "schemas/shared_pools.hpp"
#include "storage/data_layout.hpp"
#include "storage/driver_pools/shared_storage.hpp"
#include "storage/driver_volumes/anchors.hpp"
#include "storage/driver_volumes/mount_points.hpp"
#include "storage/driver_volumes/volumes.hpp"
#include "storage/owners/pool_mark.hpp"
#include "storage/sizes/driver_limits.hpp"

#include <cstring>
#include <filesystem>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

/// Sets up and removes the pools of all volume drivers.
namespace muster::keeper {

namespace {

storage::pool_source volume_source_of(const pool_request& request) {
  const auto file = request.data_dir + paths::disks + "/" + request.name + ".img";
  auto config = request.config;
  config["source"] = source_of(request, file);
  return {request.name,
          config,
          file,
          !request.before && !request.was_made,
          request.cluster,
          request.server,
          request.before.value_or(string_map{})};
}

/// Devices are compared by number, because the mount table keeps the old name of a renamed device.
bool is_mount_of(const std::string& place, const std::string& source) {
  if (!source.starts_with('/')) return storage::source_mounted_on(place) == source;
  struct stat device{};
  struct stat root{};
  return ::stat(source.c_str(), &device) == 0 && ::stat(place.c_str(), &root) == 0 &&
         device.st_rdev == root.st_dev;
}

status check_prerequisites(const storage::volume_driver& of) {
  if (::geteuid() != 0)
    return fail(errc::refused,
                "a " + std::string(of.facts().name) + " pool needs a server that runs as root");
  const auto& programs = of.facts().programs;
  for (const auto& [program, package] : programs)
    if (!host::has_program(program))
      return fail(errc::refused,
                  "the program " + program + " is missing: install the Debian package " + package);
  return ok();
}

result<storage::opened_pool> mount_volume_pool(const storage::volume_driver& of,
                                               const pool_request& request) {
  MUSTER_TRY(check_prerequisites(of));
  const auto opened = of.open_pool(volume_source_of(request));
  MUSTER_TRY(opened);
  const auto place = pool_place(request.data_dir, request.name);
  const bool was_mounted = is_mount_point(place);
  std::error_code failed;
  std::filesystem::create_directories(place, failed);
  if (failed) return fail(errc::refused, "Failed to create " + place + ": " + failed.message());
  if (of.shared()) return opened;
  const auto active = of.activate({&of, place, opened->location}, nullptr);
  MUSTER_TRY(active);
  MUSTER_TRY(storage::mount_for_all(*active, place));
  if (was_mounted && !is_mount_of(place, active->source))
    return fail(errc::refused, "another file system is mounted on " + place + ": unmount it");
  return opened;
}

result<string_map> make_volume_pool(const storage::volume_driver& of, const pool_request& request) {
  const auto place = pool_place(request.data_dir, request.name);
  const bool was_mounted = is_mount_point(place);
  MUSTER_TRY(of.shared() && request.before ? of.check_config(*request.before, request.config)
                                           : ok());
  const auto opened = mount_volume_pool(of, request);
  MUSTER_TRY(opened);
  auto claim = request;
  claim.has_mark = request.has_mark && !of.shared();  // there is no disk that could be missing
  const bool is_in_data_dir =
      of.shared() || value_in(opened->chosen, "source") == volume_source_of(request).default_file;
  if (const auto claimed = claim_pool(claim, place, is_in_data_dir); !claimed) {
    if (!was_mounted) ::umount2(place.c_str(), UMOUNT_NOFOLLOW);
    return claimed.error();
  }
  const storage::volume_pool pool{&of, place, opened->location};
  MUSTER_TRY(storage::register_volume_pool(pool, request.config));
  // One damaged volume must not make the pool unavailable.
  if (!of.shared() || !request.before)
    ignore_error(storage::maintain_volume_pool(pool), "the periodic maintenance reports it");
  return opened->chosen;
}

result<storage::volume_pool> mounted_volume_pool(const pool_request& request) {
  const auto place = pool_place(request.data_dir, request.name);
  if (const auto pool = storage::volume_pool_at(place)) return *pool;
  return fail(errc::unavailable,
              "nothing is mounted on " + place + ": restart musterd to mount the pool");
}

/// Also stores what other code needs to know without starting a program.
result<std::string> inspect_volume_pool(const storage::volume_driver& of,
                                        const pool_request& request) {
  auto damage = of.find_damage(volume_source_of(request));
  if (!damage || (!of.shared() && !of.facts().has_block_volumes)) return damage;
  const auto pool = mounted_volume_pool(request);
  MUSTER_TRY(pool);
  const auto stored =
      of.shared() ? storage::store_outage(*pool, *damage) : storage::update_stored_space(*pool);
  return stored || !damage->empty() ? damage : stored.error();
}

status remove_shared_files(const storage::volume_pool& pool) {
  const auto names = pool.driver->shared()->list_files(pool);
  MUSTER_TRY(names);
  for (const auto& name : *names)
    // The other members remove the same files at the same time.
    if (auto removed = pool.driver->shared()->remove_file(pool, name); !removed)
      return fail(errc::busy, removed.error().detail);
  return ok();
}

status remove_volume_pool(const storage::volume_driver& of, const pool_request& request) {
  const auto place = pool_place(request.data_dir, request.name);
  if (request.before && !is_mount_point(place))
    ignore_error(mount_volume_pool(of, request),
                 "a pool whose disks are gone must not block the deletion");
  const auto pool = storage::volume_pool_at(place);
  // An interrupted removal has already deleted the marker.
  const bool is_own = pool && (storage::is_own_pool(request.data_dir, request.name) ||
                               (request.before && !storage::load_pool_mark(place)));
  if (is_own) {
    if (!storage::outage_of(*pool).empty())
      if (const auto damage = inspect_volume_pool(of, request); !damage || !damage->empty())
        return damage ? fail(errc::unavailable, *damage) : damage.error();
    MUSTER_TRY(check_no_strangers(place));
    if (is_concurrent_driver(of.facts().name))
      MUSTER_TRY(volumes::unmount_foreign(request.data_dir, request.name, {}));
    MUSTER_TRY(empty_pool(request.data_dir, place));
    storage::remove_pool_mark(place);
    MUSTER_TRY(storage::maintain_volume_pool(*pool));
    if (of.shared() && request.is_deleted) MUSTER_TRY(remove_shared_files(*pool));
    std::error_code failed;
    if (of.shared()) std::filesystem::remove_all(place + "/" + storage::volume_pool_files, failed);
    if (failed) return fail(errc::refused, "Failed to empty " + place + ": " + failed.message());
  }
  if (pool && !of.shared())
    MUSTER_TRY(unmount_when_idle([&]() -> status {
      if (::umount2(place.c_str(), UMOUNT_NOFOLLOW) == 0) return ok();
      return fail(errc::refused, "Failed to unmount " + place + ": " + std::strerror(errno));
    }));
  ::rmdir(place.c_str());
  return is_own ? of.destroy_pool(volume_source_of(request)) : ok();
}

}  // namespace

pool_driver volume_pool_driver(const storage::volume_driver& of) {
  pool_driver d;
  d.name = of.facts().name;
  d.keys = of.facts().keys;
  d.volume_keys = of.facts().volume_keys;
  const auto& programs = of.facts().programs;
  for (const auto& [program, package] : programs) d.programs.push_back(program);
  d.chosen = of.facts().chosen_keys;
  d.since_level = required_level(feature::volume_pools);
  d.check = [&of](const string_map& before, const string_map& config) -> status {
    if (const auto size = units::bytes(value_in(config, "size"));
        size && *size != 0 && size < units::bytes(value_in(before, "size")))
      return fail(errc::bad_request, "Pool cannot be shrunk");
    return of.check_config(before, config);
  };
  d.check_source = [&of](const pool_request& request) {
    const auto able = check_prerequisites(of);
    return able ? of.check_source(volume_source_of(request)) : able;
  };
  d.make = [&of](const pool_request& request) { return make_volume_pool(of, request); };
  d.remove = [&of](const pool_request& request) { return remove_volume_pool(of, request); };
  d.find_damage = [&of](const pool_request& request) { return inspect_volume_pool(of, request); };
  d.maintain = [&of](const pool_request& request) -> status {
    if (of.is_stalled(volume_source_of(request))) return ok();  // `find_damage` reports this
    const auto pool = mounted_volume_pool(request);
    MUSTER_TRY(pool);
    if (!storage::outage_of(*pool).empty()) return ok();
    const auto maintained = storage::maintain_volume_pool(*pool);
    const auto grown = storage::grow_block_volumes(*pool);
    const auto freed = storage::cancel_reservations_in_trash(*pool);
    MUSTER_TRY(maintained);
    return grown ? freed : grown;
  };
  return d;
}

}  // namespace muster::keeper

#include "actors/pools/pool_driver.hpp"
#include "actors/pools/pool_places.hpp"
#include "schemas/codec/levels.hpp"
#include "storage/data_layout.hpp"
#include "storage/driver_volumes/anchors.hpp"
#include "storage/driver_volumes/mount_points.hpp"
#include "storage/owners/pool_mark.hpp"

#include <cstring>
#include <filesystem>
#include <sys/mount.h>
#include <sys/vfs.h>
#include <unistd.h>

/// Sets up and removes the pools of all volume drivers.
namespace muster::keeper {

namespace {

storage::pool_source volume_source_of(const pool_request& request) {
  const auto file = request.data_dir + paths::disks + "/" + request.name + ".img";
  auto config = request.config;
  config["source"] = source_of(request, file);
  return {request.name, config, file, !request.before && !request.was_made};
}

result<storage::opened_pool> mount_volume_pool(const storage::volume_driver& of,
                                               const pool_request& request) {
  if (::geteuid() != 0)
    return fail(errc::refused,
                "a " + std::string(of.facts().name) + " pool needs a server that runs as root");
  const auto opened = of.open_pool(volume_source_of(request));
  if (!opened) return opened;
  const auto place = pool_place(request.data_dir, request.name);
  const bool was_mounted = is_mount_point(place);
  std::error_code failed;
  std::filesystem::create_directories(place, failed);
  if (failed) return fail(errc::refused, "Failed to create " + place + ": " + failed.message());
  const auto mounted = storage::mount_for_all(
      of.mount_source({&of, place, opened->location}, nullptr), of.mount_type(), place);
  if (!mounted) return mounted.error();
  struct statfs disk{};
  const auto current = storage::volume_pool_at(place);
  if (::statfs(place.c_str(), &disk) != 0 || disk.f_type != of.facts().file_system_type ||
      (was_mounted && current && current->location != opened->location))
    return fail(errc::refused, "another file system is mounted on " + place + ": unmount it");
  return opened;
}

result<string_map> make_volume_pool(const storage::volume_driver& of, const pool_request& request) {
  const auto place = pool_place(request.data_dir, request.name);
  const bool was_mounted = is_mount_point(place);
  const auto opened = mount_volume_pool(of, request);
  if (!opened) return opened.error();
  const bool is_in_data_dir =
      value_in(opened->chosen, "source") == volume_source_of(request).default_file;
  if (const auto claimed = claim_pool(request, place, is_in_data_dir); !claimed) {
    if (!was_mounted) ::umount2(place.c_str(), UMOUNT_NOFOLLOW);
    return claimed.error();
  }
  const storage::volume_pool pool{&of, place, opened->location};
  if (const auto registered = storage::register_volume_pool(pool); !registered)
    return registered.error();
  // One damaged volume must not make the pool unavailable. The periodic maintenance reports the
  // error.
  (void)storage::maintain_volume_pool(pool).ok();
  return opened->chosen;
}

status remove_volume_pool(const storage::volume_driver& of, const pool_request& request) {
  const auto place = pool_place(request.data_dir, request.name);
  // A pool whose disks are gone must not block the deletion, and is left as it is.
  if (request.before && !is_mount_point(place)) (void)mount_volume_pool(of, request).ok();
  const auto pool = storage::volume_pool_at(place);
  // An interrupted removal has already deleted the marker.
  const bool is_own = pool && (storage::is_own_pool(request.data_dir, request.name) ||
                               (request.before && !storage::load_pool_mark(place)));
  if (is_own) {
    auto emptied = check_no_strangers(place);
    if (emptied) emptied = empty_pool(request.data_dir, place);
    if (emptied) emptied = storage::maintain_volume_pool(*pool);
    if (!emptied) return emptied;
  }
  if (pool && ::umount2(place.c_str(), UMOUNT_NOFOLLOW) != 0)
    return fail(errc::refused, "Failed to unmount " + place + ": " + std::strerror(errno));
  ::rmdir(place.c_str());
  return is_own ? of.destroy_pool(volume_source_of(request)) : ok();
}

result<storage::volume_pool> mounted_volume_pool(const pool_request& request) {
  const auto place = pool_place(request.data_dir, request.name);
  if (const auto pool = storage::volume_pool_at(place)) return *pool;
  return fail(errc::unavailable,
              "nothing is mounted on " + place + ": restart musterd to mount the pool");
}

}  // namespace

pool_driver volume_pool_driver(const storage::volume_driver& of) {
  pool_driver d;
  d.name = of.facts().name;
  d.keys = of.facts().keys;
  d.programs = of.facts().programs;
  d.chosen = of.facts().chosen_keys;
  d.since_level = levels::sixth;
  d.check = [&of](const string_map& before, const string_map& config) {
    return of.check_config(before, config);
  };
  d.make = [&of](const pool_request& request) { return make_volume_pool(of, request); };
  d.remove = [&of](const pool_request& request) { return remove_volume_pool(of, request); };
  d.find_damage = [&of](const pool_request& request) {
    return of.find_damage(volume_source_of(request));
  };
  d.maintain = [&of](const pool_request& request) {
    if (of.is_stalled(volume_source_of(request))) return ok();  // `find_damage` reports this
    const auto pool = mounted_volume_pool(request);
    return pool ? storage::maintain_volume_pool(*pool) : pool.error();
  };
  return d;
}

}  // namespace muster::keeper

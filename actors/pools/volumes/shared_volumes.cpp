#include "actors/pools/volumes/shared_volumes.hpp"

#include "actors/state/volumes.hpp"
#include "schemas/shared_pools.hpp"
#include "storage/data_layout.hpp"
#include "storage/driver_pools/shared_storage.hpp"
#include "storage/driver_volumes/mount_points.hpp"
#include "storage/owners/provenance.hpp"

#include <filesystem>
#include <sys/stat.h>

namespace muster::volumes {

namespace {

using claims_by_path = std::vector<std::pair<std::string, storage::disk_claim>>;

/// Returns the volume, followed by its snapshots.
claims_by_path claims_of(const state_view& s, const std::string& data_dir, const volume& v) {
  claims_by_path all;
  const auto pool = state::pool_name(s, v);
  const auto add = [&](const auto& row) {
    all.emplace_back(paths::volume(data_dir, pool, row.uuid),
                     claim_for(s, v.pool, row.uuid, row.head.modified.value));
  };
  add(v);
  for (const auto& one : s.all<volume_snapshot>(project_id{v.head.id.value})) add(one);
  return all;
}

std::vector<std::string> entries_in(const std::string& directory) {
  std::vector<std::string> all;
  std::error_code failed;
  for (std::filesystem::directory_iterator at(directory, failed), end; !failed && at != end;
       at.increment(failed))
    all.push_back(at->path());
  return all;
}

failure being_moved(const volume& v) {
  return fail(errc::busy, "Storage volume \"" + v.name + "\" is being moved: try again");
}

}  // namespace

storage::disk_claim claim_for(const state_view& s, object_id pool, const std::string& name,
                              std::uint64_t counter) {
  const auto padded = [](std::uint64_t number) {
    const auto digits = std::to_string(number);
    return std::string(20 - digits.size(), '0') + digits;
  };
  // A restore of the cluster state can set counters back, but raises the epoch.
  const auto info = s.only<cluster>().value_or(cluster{});
  const bool is_concurrent =
      is_concurrent_driver(s.row<storage_pool>({}, pool).value_or(storage_pool{}).driver);
  return {info.uuid + "/" + std::to_string(pool.value) + "/" + name,
          is_concurrent ? storage::concurrent_token
                        : padded(info.epoch_counter) + "." + padded(counter)};
}

status attach_shared(const state_view& s, const std::string& data_dir, const volume& v,
                     bool with_snapshots) {
  if (!is_shared_pool(s, state::pool_name(s, v))) return ok();
  auto all = claims_of(s, data_dir, v);
  if (!with_snapshots) all.resize(1);
  for (const auto& [path, claim] : all) {
    if (storage::is_disk_attached(path, claim)) continue;
    if (!storage::resource_lock(storage::lock_kind::volume_move, v.uuid,
                                std::chrono::milliseconds(100)))
      return being_moved(v);
    // Unprivileged containers pass through this directory, whatever the umask is.
    if (const auto above = std::filesystem::path(path).parent_path();
        ::mkdir(above.c_str(), 0711) == 0)
      ::chmod(above.c_str(), 0711);
    const auto attached = storage::attach_disk(path, claim);
    // A missing snapshot fails only the operations that read that snapshot.
    if (!attached && (path == all.front().first || attached.error().code != errc::not_found))
      return fail(attached.error().code,
                  "Failed to attach storage volume \"" + v.name + "\": " + attached.error().detail);
  }
  return ok();
}

status attach_new(const state_view& s, const places& all) {
  auto done = ok();
  for (const auto& one : all)
    if (const auto pool = s.by_name<storage_pool>({}, one.pool);
        done && pool && is_shared_driver(pool->driver))
      done = storage::attach_disk(one.directory(),
                                  claim_for(s, pool->head.id, one.uuid, s.applied().value));
  return done;
}

result<storage::resource_lock> detach_shared(const state_view& s, const std::string& data_dir,
                                             const volume& v) {
  storage::resource_lock moving(storage::lock_kind::volume_move, v.uuid, std::chrono::seconds(1));
  if (!moving) return being_moved(v);
  for (const auto& [path, claim] : claims_of(s, data_dir, v)) {
    MUSTER_TRY(storage::detach_disk(path));
    storage::remove_provenance(data_dir, path);
  }
  return moving;
}

status unmount_foreign(const std::string& data_dir, const std::string& pool,
                       const string_map& kept) {
  status last_error = ok();
  for (const auto& path : entries_in(paths::pool(data_dir, pool) + "/custom"))
    if (!kept.contains(path) && !storage::load_provenance(data_dir, path))
      if (auto ceded = storage::cede_disk(path); !ceded) last_error = ceded;
  return last_error;
}

status cede_shared(const state_view& s, const std::string& data_dir, const storage_pool& pool,
                   member_id self) {
  string_map new_owners;  // their tokens; empty for this member
  for (const auto& v : s.all<volume>())
    if (v.pool == pool.head.id)
      for (const auto& [path, claim] : claims_of(s, data_dir, v))
        new_owners[path] = v.owner == self ? "" : claim.token;
  auto last_error =
      is_concurrent_driver(pool.driver) ? unmount_foreign(data_dir, pool.name, new_owners) : ok();
  for (const std::string kind : {"/custom", "/trash"}) {
    for (const auto& path : entries_in(paths::pool(data_dir, pool.name) + kind)) {
      const auto owner = new_owners.find(path);
      const bool has_record = owner != new_owners.end();
      if (has_record ? owner->second.empty() : kind == "/trash" && storage::is_mounted_on(path))
        continue;
      if (auto done =
              has_record ? storage::cede_disk(path, owner->second) : storage::review_disk(path);
          !done)
        last_error = done;
    }
  }
  return last_error;
}

}  // namespace muster::volumes

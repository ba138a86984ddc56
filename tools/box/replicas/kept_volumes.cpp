#include "tools/box/replicas/kept_volumes.hpp"

#include "storage/driver_volumes/anchors.hpp"
#include "storage/identity.hpp"
#include "storage/instances/arrivals.hpp"
#include "storage/instances/confirmations.hpp"
#include "storage/instances/replica_store.hpp"
#include "storage/sizes/counted_folder.hpp"
#include "storage/subvolumes/readonly_snapshot.hpp"
#include "storage/write_error_watch.hpp"
#include "tools/box/replicas/mirrors.hpp"
#include "tools/box/replicas/sync_steps.hpp"

#include <algorithm>
#include <unistd.h>

namespace muster::instances {

namespace {

bool is_present(const std::string& path) { return ::access(path.c_str(), F_OK) == 0; }

/// Moves a directory of a mirror, or clones a read-only subvolume.
status keep_part(const std::string& from, const std::string& to, bool is_mirror) {
  if (is_present(to) || !is_present(from)) return ok();
  const auto source = is_mirror ? from : to + ".new";
  if (!is_mirror) {
    MUSTER_TRY(is_present(source) ? storage::drop_subvolume(source) : ok());
    MUSTER_TRY(storage::clone_directory(from, source));
  }
  return storage::rename_tree(source, to) == 0 ? ok() : creation_failure(to);
}

status keep_volume(const std::string& store, const sync_manifest& held, const synced_volume& v) {
  const auto kept = kept_volume_store(store, v.id, held);
  const bool is_mirror = !held.mark.empty();
  const auto files = store + "/" + (is_mirror ? mirror_volume_part(v.id) : volume_part(held, v.id));
  if (is_present(kept + kept_volume_part) || !is_present(files)) return ok();
  auto alone = held;
  alone.snapshots.clear();
  alone.image.clear();
  alone.volumes = {v};
  alone.received_ms = confirmed_at_ms(store, held);
  MUSTER_TRY(claim_store_like(store, kept, v.id));
  MUSTER_TRY(storage::write_file_durably(kept + manifest_name, text_of(alone)));
  const storage::write_error_watch disk(kept);
  for (const auto& uuid : v.snapshots)
    MUSTER_TRY(
        keep_part(store + "/" + snapshot_part(uuid), kept + "/" + snapshot_part(uuid), is_mirror));
  MUSTER_TRY(keep_part(files, kept + kept_volume_part, is_mirror));
  return disk.sync();
}

}  // namespace

status keep_volumes_missing_in(const std::string& store, const sync_manifest& next) {
  const auto held = load_sync_manifest(store, manifest_name);
  if (!held) return ok();  // an incomplete replica has no volume to keep
  for (const auto& v : held->volumes)
    if (std::ranges::count(next.volumes, v.id, &synced_volume::id) == 0)
      if (const auto kept = keep_volume(store, *held, v); !kept)
        return fail(errc::unavailable,
                    "Failed to keep the replica of a detached volume: " + kept.error().detail);
  return ok();
}

status detach_volumes(const std::string& store, const std::vector<std::string>& ids) {
  const auto alone = lock_store(store);
  MUSTER_TRY(alone);
  MUSTER_TRY(finish_journal(store));
  auto next = load_sync_manifest(store, manifest_name);
  if (!next) return next.error().code == errc::not_found ? ok() : next.error();
  std::erase_if(next->volumes, [&](const synced_volume& v) {
    return std::ranges::count(ids, std::to_string(v.id)) != 0;
  });
  // The owner's list of a mirror's files no longer applies.
  ::unlink((store + mirror_mark_name).c_str());
  MUSTER_TRY(storage::sync_directory(store));
  MUSTER_TRY(keep_volumes_missing_in(store, *next));
  return storage::write_file_durably(store + manifest_name, text_of(*next));
}

status promote_kept_volume(const std::string& store, const std::string& data_dir) {
  const auto alone = lock_store(store);
  MUSTER_TRY(alone);
  const auto sync = load_sync_manifest(store, manifest_name);
  MUSTER_TRY(sync);
  const auto uuids = uuids_after_failover(*sync);
  const auto install = [&](const std::string& part, const std::string& old_uuid) {
    const auto& uuid = uuids.at(old_uuid);
    const auto there = volumes_directory_of(store) + "/" + uuid;
    return is_present(part) && !is_present(there)
               ? install_volume_directory(part, there, {sync->cluster, uuid, 1}, data_dir)
               : ok();
  };
  for (const auto& v : sync->volumes) {
    for (const auto& uuid : v.snapshots)
      MUSTER_TRY(install(store + "/" + snapshot_part(uuid), uuid));
    MUSTER_TRY(install(store + kept_volume_part, v.uuid));
  }
  return ok();
}

}  // namespace muster::instances

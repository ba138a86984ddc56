#include "tools/box/replicas/btrfs_sync.hpp"

#include "actors/host/limits/pauses.hpp"
#include "actors/host/process/process.hpp"
#include "storage/disk/write_all.hpp"
#include "storage/driver_volumes/anchors.hpp"
#include "storage/identity.hpp"
#include "storage/instances/arrivals.hpp"
#include "storage/instances/btrfs_stream.hpp"
#include "storage/instances/container_files.hpp"
#include "storage/instances/former_files.hpp"
#include "storage/instances/replica_store.hpp"
#include "storage/sizes/counted_folder.hpp"
#include "storage/subvolumes/readonly_snapshot.hpp"
#include "storage/write_error_watch.hpp"
#include "tools/box/files/copy_tree.hpp"
#include "tools/box/replicas/checkpoint_streams.hpp"
#include "tools/box/replicas/kept_volumes.hpp"
#include "tools/box/replicas/sync_steps.hpp"

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <filesystem>
#include <functional>
#include <map>
#include <spawn.h>
#include <sys/stat.h>
#include <unistd.h>

namespace muster::instances {

namespace {

namespace fs = std::filesystem;
using names = std::vector<std::string>;

/// Runs btrfs, which prints its own error messages.
status run_btrfs(names words) {
  std::vector<char*> argv;
  for (auto& word : words) argv.push_back(word.data());
  argv.push_back(nullptr);
  pid_t child = 0;
  const int code = ::posix_spawnp(&child, argv[0], nullptr, nullptr, argv.data(), environ);
  if (code == ENOENT)
    return fail(errc::refused,
                "the program btrfs is missing: install the Debian package btrfs-progs");
  if (code != 0)
    return fail(errc::unavailable, std::string("failed to start btrfs: ") + std::strerror(code));
  return host::wait_for_end(child) == 0
             ? ok()
             : fail(errc::refused, "btrfs failed to transfer the changes");
}

/// Sets the btrfs "received" mark on the subvolumes that this member created while it owned the
/// instance, so that an incremental stream from the new owner can use them as parents. If marking
/// fails, receiving the stream fails too, and the owner sends a full copy.
void offer_own_syncs_as_parents(const std::string& store) {
  for (const auto& [name, origin] : complete_parts(store))
    if (!name.starts_with(snapshot_part("")))
      if (auto marked = storage::mark_as_received(store + "/" + name); !marked)
        storage::write_all(STDERR_FILENO, marked.error().detail + "\n");
}

/// Deletes the subvolumes in the replica's directory `store` that `should_drop` selects. A failed
/// deletion is tried again by the next update of the replica.
void drop_if(const std::string& store, const std::function<bool(const std::string&)>& should_drop) {
  for (const auto& name : parts_in(store))
    if (should_drop(name))
      ignore_error(storage::drop_subvolume(store + "/" + name), "the next sync tries again");
}

/// Deletes the subvolumes that an interrupted update of the replica has left in the directory
/// `store`.
void drop_unfinished(const std::string& store) {
  const auto whole = complete_parts(store);
  drop_if(store, [&](const std::string& name) { return !whole.contains(name); });
}

status receive_subvolumes(const std::string& store, const sync_manifest& note) {
  offer_own_syncs_as_parents(store);
  drop_unfinished(store);
  auto taken = note.incoming == 0 ? ok() : run_btrfs({"btrfs", "-q", "receive", "-C", store});
  if (!taken) drop_unfinished(store);
  return taken;
}

/// Checks that all subvolumes of a replica update have arrived, and flushes them to disk, which
/// `btrfs receive` does not do.
status commit_sync(const std::string& store, const sync_manifest& note,
                   const storage::write_error_watch& disk) {
  for (const auto& name : parts_of(note))
    if (const auto part = storage::inspect_subvolume(store + "/" + name);
        !part || !part->is_readonly)
      return fail(errc::refused,
                  "the received replica sync is incomplete: it lacks the subvolume " + name);
  MUSTER_TRY(keep_volumes_missing_in(store, note));
  // One flush covers the data and the contents of the manifest.
  const auto manifest = store + manifest_name;
  const auto pending = manifest + ".next";
  MUSTER_TRY(storage::write_passing_file(pending, text_of(note)));
  MUSTER_TRY(disk.sync());
  if (::rename(pending.c_str(), manifest.c_str()) != 0) return creation_failure(manifest);
  MUSTER_TRY(storage::sync_directory(store));
  const auto wanted = parts_of(note);
  drop_if(store, [&](const std::string& name) {
    return std::find(wanted.begin(), wanted.end(), name) == wanted.end();
  });
  return ok();
}

/// Pairs of a source directory and the path of the read-only snapshot to create from it.
using snapshot_sources = std::vector<std::pair<std::string, std::string>>;

status snapshot_all(const snapshot_sources& all) {
  for (const auto& [directory, part] : all)
    MUSTER_TRY(storage::create_readonly_snapshot(directory, part));
  return ok();
}

/// Creates a read-only subvolume for each snapshot directory. Snapshots that arrived in a tarball
/// are plain directories, which btrfs cannot send, so they are first copied into a subvolume.
status convert_snapshots_to_subvolumes(const std::string& store, const snapshot_sources& all) {
  const auto converted = store + "/converted";
  for (const auto& [directory, part] : all) {
    if (storage::inspect_subvolume(directory)) {
      MUSTER_TRY(storage::create_readonly_snapshot(directory, part));
      continue;
    }
    MUSTER_TRY(storage::inspect_subvolume(converted) ? storage::drop_subvolume(converted) : ok());
    MUSTER_TRY(copy_into_subvolume(directory, converted));
    MUSTER_TRY(storage::create_readonly_snapshot(converted, part));
    MUSTER_TRY(storage::drop_subvolume(converted));
  }
  return ok();
}

}  // namespace

status begin_sync(const std::string& store, const std::string& directory, bool is_running,
                  const std::string& manifest) {
  auto note = parse_sync_manifest(manifest);
  MUSTER_TRY(note);
  const auto alone = container_lock::take(store);
  MUSTER_TRY(alone);
  const auto volumes = volumes_directory_of(store) + "/";
  const auto leave_out_lost = [&](std::vector<std::string>& all, const std::string& above) {
    // Skip snapshots that exist in the cluster state but have no files on this member.
    std::erase_if(all, [&](const std::string& uuid) {
      return ::access((above + uuid).c_str(), F_OK) != 0 &&
             ::access((store + "/" + snapshot_part(uuid)).c_str(), F_OK) != 0;
    });
  };
  leave_out_lost(note->snapshots, directory + "/snapshots/");
  for (auto& v : note->volumes) leave_out_lost(v.snapshots, volumes);
  snapshot_sources snapshots;
  const auto add_snapshot = [&](const std::string& dir, const std::string& uuid) {
    if (const auto part = store + "/" + snapshot_part(uuid); ::access(part.c_str(), F_OK) != 0)
      snapshots.emplace_back(dir, part);
  };
  snapshot_sources now{{directory + "/" + note->dir, store + "/" + instance_part(*note)}};
  for (const auto& uuid : note->snapshots) add_snapshot(directory + "/snapshots/" + uuid, uuid);
  for (const auto& v : note->volumes) {
    now.emplace_back(volumes + v.uuid, store + "/" + volume_part(*note, v.id));
    for (const auto& uuid : v.snapshots) add_snapshot(volumes + uuid, uuid);
  }
  MUSTER_TRY(convert_snapshots_to_subvolumes(store, snapshots));
  const auto keep_now = [&] { return snapshot_all(now); };
  MUSTER_TRY(is_running && now.size() > 1 ? while_frozen(directory, keep_now) : keep_now());
  return storage::write_passing_file(store + sent_name, text_of(*note));
}

status receive_sync(const std::string& store, std::uint64_t received_ms) {
  const auto alone = lock_store(store);
  MUSTER_TRY(alone);
  const auto note = accept_sync(store, received_ms);
  MUSTER_TRY(note);
  const storage::write_error_watch disk(store);
  const auto receive = storage::volume_pool_at(store) ? receive_checkpoints : receive_subvolumes;
  MUSTER_TRY(receive(store, *note));
  record_waiting(store, false);
  return commit_sync(store, *note, disk);
}

namespace {

/// Creates a volume's directory from the replica's subvolume `part`. The directory counts as
/// orphaned until a volume in the cluster state refers to it.
status install_volume(const std::string& store, const std::string& part,
                      const container_identity& who, const std::string& data_dir) {
  const auto there = volumes_directory_of(store) + "/" + who.instance;
  if (::access(there.c_str(), F_OK) == 0) return ok();  // an earlier attempt created it
  std::error_code failed;
  const auto incoming = store + "/coming-" + who.instance;
  if (fs::exists(incoming, failed)) MUSTER_TRY(storage::drop_subvolume(incoming));
  MUSTER_TRY(storage::clone_directory(store + "/" + part, incoming));
  return install_volume_directory(incoming, there, who, data_dir);
}

/// Creates the directories of the custom volumes that the replica's manifest `note` lists.
/// Snapshots that were taken after the replica's last update are not included.
status install_volumes(const std::string& store, const sync_manifest& note,
                       const std::string& data_dir) {
  const auto names_there = uuids_after_failover(note);
  const auto lay = [&](const std::string& part, const std::string& uuid) {
    return install_volume(store, part, {note.cluster, names_there.at(uuid), 1, layout::overlay},
                          data_dir);
  };
  for (const auto& v : note.volumes) {
    for (const auto& uuid : v.snapshots) MUSTER_TRY(lay(snapshot_part(uuid), uuid));
    MUSTER_TRY(lay(volume_part(note, v.id), v.uuid));
  }
  return ok();
}

}  // namespace

status open_sync(const std::string& store, const std::string& directory, std::uint64_t number) {
  const auto alone = lock_store(store);
  MUSTER_TRY(alone);
  if (const auto former = former_replica(store, directory, false);
      former && former->number == number) {
    MUSTER_TRY(storage::write_error_watch(store).sync());
    MUSTER_TRY(storage::write_file_durably(store + manifest_name, text_of(*former)));
  }
  const auto note = load_sync_manifest(store, manifest_name);
  MUSTER_TRY(note);
  if (note->number != number)
    return fail(errc::changed, "the replica was updated by another sync in the meantime");
  const auto data_dir = data_dir_above(directory);
  MUSTER_TRY(install_volumes(store, *note, data_dir));
  return prepare_arrival(directory, [&](const std::string& target) -> status {
    const auto clone = [&](const std::string& part, const std::string& name) {
      return storage::clone_directory(store + "/" + part, target + "/" + name);
    };
    for (const auto& uuid : note->snapshots)
      MUSTER_TRY(clone(snapshot_part(uuid), "snapshots/" + uuid));
    return clone(instance_part(*note), note->dir);
  });
}

status drop_parts(const box::drop_parts& request) {
  const auto& store = request.store;
  using when_held = container_lock::when_held;
  // A later sync that holds the lock deletes the unfinished parts itself.
  const auto alone = request.drops_unfinished ? container_lock::take(store, when_held::refuse)
                                              : container_lock::take(store);
  if (!alone && request.drops_unfinished && alone.error().code == errc::busy) return ok();
  MUSTER_TRY(alone);
  if (request.drops_unfinished) drop_unfinished(store);
  const auto here = parts_in(store);
  for (const auto& name : request.names)
    if (std::find(here.begin(), here.end(), name) != here.end())
      MUSTER_TRY(storage::drop_subvolume(store + "/" + name));
  return ok();
}

status send_sync(const box::send_sync& request) {
  const auto& store = request.store;
  auto note = parse_sync_manifest(request.manifest);
  MUSTER_TRY(note);
  if (storage::volume_pool_at(store)) return send_checkpoints(request, *note);
  return write_btrfs_stream(request, *note, STDOUT_FILENO);
}

}  // namespace muster::instances

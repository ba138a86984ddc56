#include "storage/data_layout.hpp"
#include "storage/identity.hpp"
#include "storage/instances/arrivals.hpp"
#include "storage/instances/former_files.hpp"
#include "storage/instances/replica_store.hpp"
#include "storage/sizes/counted_folder.hpp"
#include "tools/box/files/copy_tree.hpp"
#include "tools/box/replicas/mirrors.hpp"
#include "tools/box/replicas/sync_steps.hpp"

#include <cstdio>
#include <filesystem>

namespace muster::instances {

namespace {

namespace fs = std::filesystem;

/// Begins to turn a plain-directory replica into the instance's files, after which it no longer
/// counts as a replica. Returns the manifest that `open_mirror` stored. The replica may have
/// received a later update since `open_mirror`. That is accepted if the update has the same
/// `file_lineage`, that is, the same owner and root file system.
result<sync_manifest> begin_promotion(const std::string& store) {
  MUSTER_TRY(finish_journal(store));
  if (const auto sync = load_sync_manifest(store, manifest_name)) {
    const auto opened = load_sync_manifest(store, opened_name);
    if (!opened || opened->of != sync->of)
      return fail(errc::refused, "the replica in " + store +
                                     " now belongs to a different version of the instance's files");
    if (std::rename((store + manifest_name).c_str(), (store + promoting_manifest_name).c_str()) !=
        0)
      return creation_failure(store + promoting_manifest_name);
  }
  ::unlink((store + mirror_mark_name).c_str());
  MUSTER_TRY(storage::sync_directory(store));
  if (::access((store + promoting_manifest_name).c_str(), F_OK) != 0)
    return fail(errc::refused, "the replica in " + store + " is no longer complete");
  return load_sync_manifest(store, opened_name);
}

/// Moves a directory of the replica to `to`, or copies it if `to` is on another file system. Only
/// the pool `default` can span file systems.
status move_tree(const std::string& part, const std::string& to,
                 const std::function<void()>& report) {
  const auto from = storage::is_counted(part) ? part : part + "/files";
  if (std::rename(from.c_str(), to.c_str()) == 0) return ok();
  if (errno != EXDEV) return creation_failure(to);
  const auto unfinished = to + ".new";
  std::error_code failed;
  fs::remove_all(unfinished, failed);
  const auto files = begin_files(unfinished);
  MUSTER_TRY(files);
  MUSTER_TRY(copy_tree(part + "/files", *files, report));
  return std::rename(unfinished.c_str(), to.c_str()) == 0 ? ok() : creation_failure(to);
}

/// Moves the directories of the instance and its volumes out of the replica's directory `store`.
/// Skips directories that were already moved, and snapshots that a later update of the replica has
/// deleted.
status move_parts(const std::string& store, const std::string& directory, bool only_volumes,
                  const std::function<void()>& report) {
  const auto note = begin_promotion(store);
  MUSTER_TRY(note);
  const auto uuids = uuids_after_failover(*note);
  for (const auto& part : mirror_parts(*note)) {
    const auto from = store + "/" + part.name;
    const auto to = part.is_volume ? volumes_directory_of(store) + "/" + uuids.at(part.dir)
                                   : directory + "/" + arrived_name + "/" + part.dir;
    if ((only_volumes && !part.is_volume) || ::access(to.c_str(), F_OK) == 0 ||
        ((part.is_snapshot || part.is_volume) && ::access(from.c_str(), F_OK) != 0))
      continue;
    auto moved = part.is_volume
                     ? install_volume_directory(from, to, {note->cluster, uuids.at(part.dir), 1},
                                                data_dir_above(directory))
                     : move_tree(from, to, report);
    MUSTER_TRY(moved);
  }
  return ok();
}

}  // namespace

status open_mirror(const std::string& store, const std::string& directory, std::uint64_t number) {
  const auto alone = lock_store(store);
  MUSTER_TRY(alone);
  MUSTER_TRY(finish_journal(store));
  if (const auto former = former_replica(store, directory, true);
      former && former->number == number)
    MUSTER_TRY(make_mirror_of_former_files(store, directory, *former));
  const auto note = load_sync_manifest(store, manifest_name);
  if (!note || note->number != number)
    return fail(errc::changed, "the replica was updated by another sync in the meantime");
  const auto pool = fs::path(store).parent_path().parent_path().filename().string();
  // If the preparation fails, the manifest of an earlier call must stay with that call's files.
  const auto prepared = prepare_arrival(directory, [&](const std::string& target) {
    return storage::write_file_durably(target + in_mirror_name, pool);
  });
  return prepared ? storage::write_file_durably(store + opened_name, text_of(*note)) : prepared;
}

status promote_mirror(const std::string& directory, const std::function<void()>& report) {
  const auto arrived = directory + "/" + arrived_name;
  const auto pool = storage::read_file(arrived + in_mirror_name);
  if (!pool) return pool.error().code == errc::not_found ? ok() : pool.error();
  const auto store = replica_store(data_dir_above(directory), *pool,
                                   container_of_name(fs::path(directory).filename().string()));
  const auto alone = lock_store(store);
  MUSTER_TRY(alone);
  if (!is_still_in_mirror(directory)) return ok();
  MUSTER_TRY(move_parts(store, directory, false, report));
  for (const auto& dir : {arrived + "/snapshots", arrived})
    MUSTER_TRY(storage::sync_directory(dir));
  ::unlink((arrived + in_mirror_name).c_str());
  MUSTER_TRY(storage::sync_directory(arrived));
  std::error_code failed;
  for (const auto& name : parts_in(store)) fs::remove_all(store + "/" + name, failed);
  for (const char* name : {promoting_manifest_name, opened_name}) fs::remove(store + name, failed);
  return ok();
}

status promote_mirrored_volumes(const std::string& store, const std::string& directory) {
  const auto alone = lock_store(store);
  return alone ? move_parts(store, directory, true, [] {}) : alone.error();
}

}  // namespace muster::instances

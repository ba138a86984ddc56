#include "schemas/basic/units.hpp"
#include "storage/differences/difference.hpp"
#include "storage/differences/file_systems.hpp"
#include "storage/differences/replay.hpp"
#include "storage/differences/target_checks.hpp"
#include "storage/disk/disk_room.hpp"
#include "storage/disk/write_all.hpp"
#include "storage/identity.hpp"
#include "storage/instances/arrivals.hpp"
#include "storage/instances/former_files.hpp"
#include "storage/instances/replica_store.hpp"
#include "storage/sizes/counted_folder.hpp"
#include "tools/box/files/copy_tree.hpp"
#include "tools/box/replicas/kept_volumes.hpp"
#include "tools/box/replicas/mirrors.hpp"
#include "tools/box/replicas/sync_steps.hpp"

#include <algorithm>
#include <map>

namespace muster::instances {

namespace {

bool is_in_store(const std::string& path) { return ::access(path.c_str(), F_OK) == 0; }

/// Creates the subdirectory `name` of the replica, and returns the path for its files. The file
/// system tracks the subdirectory's disk usage from the start, so that a size limit can be enforced
/// if the instance later runs from it.
result<std::string> begin_part(const std::string& store, const std::string& name) {
  constexpr mode_t passage = 0711;
  const auto part = store + "/" + name;
  if (!is_in_store(part)) {
    const auto counted = storage::make_counted(part);
    MUSTER_TRY(counted);
    if (!*counted && ::mkdir(part.c_str(), passage) != 0) return creation_failure(part);
    ::chmod(part.c_str(), passage);
  }
  return part + "/files";
}

/// Applies a received update to the replica. Directories that the update's manifest does not list
/// are deleted first, to free their space.
status replay_sync(const std::string& store, const sync_manifest& note, int from, bool is_again) {
  const auto parts = mirror_parts(note);
  const auto is_part = [&](const std::string& name) {
    return std::any_of(parts.begin(), parts.end(), [&](const auto& p) { return p.name == name; });
  };
  const storage::write_error_watch disk(store);
  ::unlink((store + mirror_mark_name).c_str());
  MUSTER_TRY(storage::sync_directory(store));
  MUSTER_TRY(keep_volumes_missing_in(store, note));
  for (const auto& name : parts_in(store))
    if (!is_part(name) && !storage::remove_below(AT_FDCWD, store + "/" + name))
      return fail(errc::unavailable, "cannot remove " + store + "/" + name);
  const auto directory_for = [&](const std::string& name) -> result<std::string> {
    if (!is_part(name))
      return fail(errc::corrupt,
                  "the received replica sync contains a directory that its manifest does not list");
    return begin_part(store, name);
  };
  // Free space is checked only if the update comes from stdin. For an update that is replayed from
  // the journal file, the space was checked when that file was stored.
  const auto keep_going = [&] {
    auto room = from == STDIN_FILENO ? storage::check_room(store, 0) : ok();
    return room ? disk.sync() : room;
  };
  storage::frame_reader steps(from);
  MUSTER_TRY(storage::replay_difference(steps, {directory_for, keep_going, is_again}));
  record_waiting(store, false);
  for (const auto& part : parts)
    if (!is_in_store(store + "/" + part.name + "/files"))
      return fail(errc::refused,
                  "the received replica sync is incomplete: it lacks the directory " + part.name);
  MUSTER_TRY(disk.sync());
  if (!note.is_ahead) MUSTER_TRY(storage::write_file_durably(store + manifest_name, text_of(note)));
  return storage::write_passing_file(store + mirror_mark_name, note.mark);
}

/// Applies the stored journal to the replica. If the journal can never be applied, the replica is
/// marked as incomplete.
status replay_journal(const std::string& store, bool is_again) {
  const auto path = store + journal_name;
  const storage::descriptor journal(::open(path.c_str(), O_RDONLY | O_CLOEXEC));
  if (journal.fd < 0)
    return errno == ENOENT ? ok() : fail(errc::unavailable, "cannot read " + path);
  const auto note = read_manifest_from(journal.fd);
  auto done = note ? replay_sync(store, *note, journal.fd, is_again) : note.error();
  if (!done) {
    if (done.error().code == errc::unavailable || !storage::check_room(store, 0)) return done;
    for (const char* name : {manifest_name, mirror_mark_name}) ::unlink((store + name).c_str());
    MUSTER_TRY(storage::sync_directory(store));
  }
  ::unlink(path.c_str());
  return done;
}

/// Stores the sync from stdin as the journal file. The file is linked into the store only when it
/// is complete and on disk, and there is enough space to apply it.
status store_journal(const std::string& store, const sync_manifest& note) {
  constexpr std::uint64_t sync_each_bytes = 32U << 20;
  const storage::descriptor file(::open(store.c_str(), O_TMPFILE | O_RDWR | O_CLOEXEC, 0600));
  const auto path = store + journal_name;
  if (file.fd < 0 || !storage::write_all(file.fd, text_of(note))) return creation_failure(path);
  std::uint64_t bytes = 0;
  status kept = ok();
  const auto settle = [&] {
    return ::fsync(file.fd) == 0 ? storage::check_room(store, bytes) : creation_failure(path);
  };
  const bool is_whole = storage::frame_reader(STDIN_FILENO).copy_to([&](std::string_view some) {
    const auto before = std::exchange(bytes, bytes + some.size());
    if (!storage::write_all(file.fd, some))
      kept = creation_failure(path);
    else if (before / sync_each_bytes != bytes / sync_each_bytes)
      kept = settle();
    return kept.ok();
  });
  record_waiting(store, false);
  MUSTER_TRY(kept);
  if (!is_whole) return fail(errc::corrupt, "the replica sync was received incompletely");
  MUSTER_TRY(settle());
  ::lseek(file.fd, static_cast<off_t>(text_of(note).size()), SEEK_SET);
  storage::frame_reader steps(file.fd);
  MUSTER_TRY(storage::check_target_capacity(steps, store));
  return ::linkat(AT_FDCWD, storage::path_of_descriptor(file.fd).c_str(), AT_FDCWD, path.c_str(),
                  AT_SYMLINK_FOLLOW) == 0
             ? ok()
             : creation_failure(path);
}

bool can_share_blocks(const std::string& store) {
  struct statfs disk{};
  return ::statfs(store.c_str(), &disk) == 0 && storage::shares_blocks(disk);
}

/// Fills the replica on the instance's former owner with a copy of the instance's old files.
status copy_former_files(const std::string& store, const std::string& directory,
                         const sync_manifest& sent) {
  const auto sources = former_sources(store, directory, sent);
  std::uint64_t bytes = 0;
  if (!can_share_blocks(store))
    for (const auto& [name, from] : sources) bytes += storage::allocated_bytes(from);
  MUSTER_TRY(storage::check_room(store, bytes));
  for (const auto& [name, from] : sources) {
    const auto to = begin_part(store, name);
    MUSTER_TRY(to);
    MUSTER_TRY(copy_tree(from, *to, [] {}));
  }
  return ok();
}

/// Copies the directory `source` of a complete replica to the new snapshot directory `name`.
/// Returns false, without copying, if the disk lacks the space.
result<bool> copy_part(const std::string& store, const std::string& source,
                       const std::string& name) {
  const auto held = complete_parts(store);
  if (!held.contains(source) || !name.starts_with(snapshot_part("")) ||
      name.find('/') != std::string::npos || is_in_store(store + "/" + name))
    return fail(errc::bad_request,
                "Cannot create the replica directory " + name + " from " + source);
  const auto from = store + "/" + source + "/files";
  if (!storage::check_room(store, can_share_blocks(store) ? 0 : storage::allocated_bytes(from)))
    return false;
  const auto to = begin_part(store, name);
  MUSTER_TRY(to);
  const auto copied = copy_tree(from, *to, [] {});
  return copied ? result<bool>(true) : copied.error();
}

}  // namespace

/// The file `mark`, which identifies the replica's version, is deleted first and rewritten last. So
/// after any failure, the owner requests a new list of all the replica's files. The replica stays
/// complete throughout, so a failover may kill this process at any time.
status seed_snapshots(const std::string& store, const std::string& request) {
  const auto alone = lock_store(store);
  MUSTER_TRY(alone);
  MUSTER_TRY(finish_journal(store));
  const auto words = units::list(request);
  const auto seed = words.size() < 2 ? std::nullopt : units::number(words[1]);
  if (!seed || words[0] != mirror_mark(store))
    return fail(errc::changed, "The replica has changed since the owner listed it");
  ::unlink((store + mirror_mark_name).c_str());
  MUSTER_TRY(storage::sync_directory(store));
  record_waiting(store, true);
  auto list = storage::new_list();
  list.seed = *seed;
  storage::scan_options how{nullptr, list.seed};
  how.skips_writeback = true;
  for (std::size_t n = 2; n + 1 < words.size(); n += 2) {
    const auto& name = words[n];
    const auto copied = copy_part(store, words[n + 1], name);
    MUSTER_TRY(copied);
    if (!*copied) continue;
    const auto read =
        storage::scan_tree({name, store + "/" + name + "/files"}, list.trees[name], how);
    MUSTER_TRY(read);
  }
  record_waiting(store, false);
  MUSTER_TRY(storage::write_passing_file(store + mirror_mark_name, list.mark));
  if (storage::write_list(storage::sink_of(STDOUT_FILENO), list, storage::list_audience::another))
    return ok();
  return fail(errc::unavailable, "Failed to list new snapshots: the output stream was closed");
}

status make_mirror_of_former_files(const std::string& store, const std::string& directory,
                                   const sync_manifest& former) {
  const storage::write_error_watch disk(store);
  for (const char* name : {manifest_name, mirror_mark_name}) ::unlink((store + name).c_str());
  MUSTER_TRY(storage::sync_directory(store));
  // An interrupted first sync may have changed the parts.
  for (const auto& name : parts_in(store))
    if (!storage::remove_below(AT_FDCWD, store + "/" + name))
      return fail(errc::unavailable, "cannot remove " + store + "/" + name);
  MUSTER_TRY(copy_former_files(store, directory, former));
  MUSTER_TRY(disk.sync());
  if (!former_replica(store, directory, true))
    return fail(errc::changed, "the instance's former files were deleted while they were copied");
  return storage::write_file_durably(store + manifest_name, text_of(former));
}

status finish_journal(const std::string& store) { return replay_journal(store, true); }

status list_mirror(const std::string& store, const std::string& directory) {
  const auto alone = lock_store(store);
  MUSTER_TRY(alone);
  MUSTER_TRY(finish_journal(store));
  const storage::write_error_watch disk(store);
  for (const char* name : {promoting_manifest_name, mirror_mark_name})
    ::unlink((store + name).c_str());
  if (const auto sent = load_sync_manifest(store, sent_name); sent && parts_in(store).empty())
    ignore_error(copy_former_files(store, directory, *sent),
                 "the next sync sends what the copy lacks");
  drop_lists(store, {});
  std::vector<storage::scan_root> trees;
  for (const auto& name : parts_in(store))
    if (auto files = store + "/" + name + "/files"; is_in_store(files))
      trees.push_back({name, std::move(files)});
  const auto list = storage::list_trees(trees);
  MUSTER_TRY(list);
  MUSTER_TRY(trees.empty() ? ok() : disk.sync());
  MUSTER_TRY(storage::write_passing_file(store + mirror_mark_name, list->mark));
  return storage::write_list(storage::sink_of(STDOUT_FILENO), *list,
                             storage::list_audience::another)
             ? ok()
             : fail(errc::unavailable,
                    "Failed to send the file list: the output stream was closed");
}

status receive_changes(const std::string& store, std::uint64_t received_ms) {
  const auto alone = lock_store(store);
  MUSTER_TRY(alone);
  MUSTER_TRY(finish_journal(store));
  const auto note = accept_sync(store, received_ms);
  MUSTER_TRY(note);
  const bool is_whole = is_in_store(store + manifest_name);
  if (note->base.empty() || note->base != mirror_mark(store) || (is_whole && note->is_ahead))
    return fail(errc::changed,
                "the replica has changed since this sync was prepared, so the differences do not "
                "apply to it");
  if (!is_whole) return replay_sync(store, *note, STDIN_FILENO, false);
  const auto kept = store_journal(store, *note);
  return kept ? replay_journal(store, false) : kept;
}

}  // namespace muster::instances

#include "actors/instances/replicas/mirrors.hpp"
#include "actors/instances/replicas/replica_store.hpp"
#include "actors/instances/replicas/round_steps.hpp"
#include "actors/instances/trees/copy_tree.hpp"
#include "storage/identity.hpp"
#include "storage/sizes/counted_folder.hpp"

#include <cstdio>
#include <filesystem>

namespace muster::instances {

namespace {

namespace fs = std::filesystem;

/// Ends the mirror's use as a replica, and returns the opened sync. A later sync of the same
/// lineage may have arrived since, and is accepted too.
result<round_note> begin_going(const std::string& store) {
  if (auto finished = finish_journal(store); !finished) return finished.error();
  if (const auto round = load_round(store, round_name)) {
    const auto opened = load_round(store, opened_name);
    if (!opened || opened->of != round->of)
      return fail(errc::refused, "the replica in " + store +
                                     " now belongs to a different version of the instance's files");
    if (std::rename((store + round_name).c_str(), (store + going_name).c_str()) != 0)
      return cannot_make_part(store + going_name);
  }
  ::unlink((store + mirror_mark_name).c_str());
  if (auto synced = storage::sync_directory(store); !synced) return synced.error();
  if (::access((store + going_name).c_str(), F_OK) != 0)
    return fail(errc::refused, "the replica in " + store + " is no longer complete");
  return load_round(store, opened_name);
}

/// Moves a part to `to`. Only in the pool `default` can an instance be on another file system than
/// its store.
status move_tree(const std::string& part, const std::string& to,
                 const std::function<void()>& tell) {
  const auto from = storage::is_counted(part) ? part : part + "/files";
  if (std::rename(from.c_str(), to.c_str()) == 0) return ok();
  if (errno != EXDEV) return cannot_make_part(to);
  const auto unfinished = to + ".new";
  std::error_code failed;
  fs::remove_all(unfinished, failed);
  const auto files = begin_files(unfinished);
  if (!files) return files.error();
  if (auto copied = copy_tree(part + "/files", *files, tell); !copied) return copied;
  return std::rename(unfinished.c_str(), to.c_str()) == 0 ? ok() : cannot_make_part(to);
}

/// Moves the parts out of the mirror. Skips those already moved, and snapshots that a later sync
/// has dropped.
status move_parts(const std::string& store, const std::string& directory, bool only_volumes,
                  const std::function<void()>& tell) {
  const auto note = begin_going(store);
  if (!note) return note.error();
  const auto uuids = volumes_there(*note);
  for (const auto& part : mirror_parts(*note)) {
    const auto from = store + "/" + part.name;
    const auto to = part.is_volume ? volumes_beside(store) + "/" + uuids.at(part.folder)
                                   : directory + "/" + arrived_name + "/" + part.folder;
    if ((only_volumes && !part.is_volume) || ::access(to.c_str(), F_OK) == 0 ||
        ((part.is_snapshot || part.is_volume) && ::access(from.c_str(), F_OK) != 0))
      continue;
    auto moved = part.is_volume ? settle_volume(from, to, {note->cluster, uuids.at(part.folder), 1},
                                                data_dir_above(directory))
                                : move_tree(from, to, tell);
    if (!moved) return moved;
  }
  return ok();
}

}  // namespace

status open_mirror(const std::string& store, const std::string& directory,
                   const std::string& number) {
  const auto alone = take_store(store);
  if (!alone) return alone.error();
  if (auto finished = finish_journal(store); !finished) return finished;
  const auto note = load_round(store, round_name);
  if (!note || std::to_string(note->number) != number)
    return fail(errc::changed, "the replica was updated by another sync in the meantime");
  if (auto noted = storage::write_file_durably(store + opened_name, text_of(*note)); !noted)
    return noted;
  const auto whole = directory + "/" + arrived_name;
  const auto unfinished = whole + ".new";
  std::error_code failed;
  for (const auto& earlier : {whole, unfinished}) fs::remove_all(earlier, failed);
  fs::create_directories(unfinished + "/snapshots", failed);
  const auto pool = fs::path(store).parent_path().parent_path().filename().string();
  if (auto noted = storage::write_file_durably(unfinished + in_mirror_name, pool); !noted)
    return noted;
  if (std::rename(unfinished.c_str(), whole.c_str()) != 0) return cannot_make_part(whole);
  return storage::sync_directory(directory);
}

status go_on_from_mirror(const std::string& directory, const std::function<void()>& tell) {
  const auto arrived = directory + "/" + arrived_name;
  const auto pool = storage::read_file(arrived + in_mirror_name);
  if (!pool) return pool.error().code == errc::not_found ? ok() : pool.error();
  const auto store = replica_store(data_dir_above(directory), *pool,
                                   container_of_name(fs::path(directory).filename().string()));
  const auto alone = take_store(store);
  if (!alone) return alone.error();
  if (!waits_in_mirror(directory)) return ok();
  if (auto moved = move_parts(store, directory, false, tell); !moved) return moved;
  for (const auto& folder : {arrived + "/snapshots", arrived})
    if (auto synced = storage::sync_directory(folder); !synced) return synced;
  ::unlink((arrived + in_mirror_name).c_str());
  if (auto synced = storage::sync_directory(arrived); !synced) return synced;
  std::error_code failed;
  for (const auto& name : parts_in(store)) fs::remove_all(store + "/" + name, failed);
  for (const char* name : {going_name, opened_name}) fs::remove(store + name, failed);
  return ok();
}

status lay_mirrored_volumes(const std::string& store, const std::string& directory) {
  const auto alone = take_store(store);
  return alone ? move_parts(store, directory, true, [] {}) : alone.error();
}

}  // namespace muster::instances

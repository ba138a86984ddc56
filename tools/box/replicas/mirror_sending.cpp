#include "actors/host/limits/pauses.hpp"
#include "storage/differences/difference.hpp"
#include "storage/differences/replay.hpp"
#include "storage/disk/descriptor.hpp"
#include "storage/disk/write_all.hpp"
#include "storage/identity.hpp"
#include "storage/instances/arrivals.hpp"
#include "storage/instances/replica_store.hpp"
#include "storage/instances/sync_history_files.hpp"
#include "tools/box/replicas/mirrors.hpp"
#include "tools/box/replicas/vm_differences.hpp"

#include <cstdio>

namespace muster::instances {

namespace {

/// Returns the directories to send in an update of the replica. Removes from the manifest `note`
/// the snapshots that exist in the cluster state but have no files.
std::vector<storage::scan_root> trees_to_mirror(sync_manifest& note, const std::string& directory,
                                                const std::string& volumes) {
  const auto leave_out_lost = [](std::vector<std::string>& all, const std::string& above) {
    std::erase_if(all,
                  [&](const auto& uuid) { return ::access((above + uuid).c_str(), F_OK) != 0; });
  };
  leave_out_lost(note.snapshots, directory + "/snapshots/");
  for (auto& v : note.volumes) leave_out_lost(v.snapshots, volumes + "/");
  std::vector<storage::scan_root> all;
  for (const auto& part : mirror_parts(note))
    all.push_back({part.name,
                   part.is_volume ? volumes + "/" + part.dir + "/files"
                                  : files_in(directory + "/" + part.dir),
                   part.is_snapshot});
  return all;
}

/// Stores the list of a replica's files without fsync. A lost list is requested from the replica
/// member again.
status store_list(const storage::tree_list& list, const std::string& path) {
  const auto unfinished = path + ".new";
  const storage::descriptor file(
      ::open(unfinished.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600));
  const bool is_kept =
      storage::write_list(storage::sink_of(file.fd), list, storage::list_audience::this_server) &&
      std::rename(unfinished.c_str(), path.c_str()) == 0;
  return is_kept ? ok() : creation_failure(path);
}

/// Removes the replica that this member still has from before the instance was moved here by a
/// transfer that did not use the replica.
void drop_own_mirror(const std::string& store) {
  const auto alone = container_lock::take(store, container_lock::when_held::refuse);
  if (!alone || parts_in(store).empty()) return;
  for (const char* name : {journal_name, manifest_name, mirror_mark_name})
    ::unlink((store + name).c_str());
  if (!storage::sync_directory(store)) return;
  for (const auto& name : parts_in(store)) storage::remove_below(AT_FDCWD, store + "/" + name);
}

}  // namespace

status print_unlisted(const std::string& list, const std::vector<std::string>& parts) {
  const auto listed = storage::load_list(list);
  if (!listed) {
    ::unlink(list.c_str());  // the next sync asks the replica member for a new list
    return listed.error();
  }
  auto text = std::to_string(listed->seed) + "\n";
  for (const auto& name : parts)
    if (!listed->trees.contains(name)) text += name + "\n";
  if (storage::write_all(STDOUT_FILENO, text)) return ok();
  return fail(errc::unavailable, "Failed to report snapshots: the output stream was closed");
}

status extend_list(const std::string& list, const std::string& answer) {
  auto known = storage::load_list(list);
  auto added = storage::load_list(answer);
  ::unlink(answer.c_str());
  if (!known || !added) return known ? added.error() : known.error();
  if (added->seed == known->seed) {
    added->about = known->about;
    added->trees.merge(known->trees);
  }
  return store_list(*added, list);
}

status send_changes(const std::string& store, const std::string& directory,
                    const std::string& list_path, bool is_at_rest, const std::string& manifest) {
  auto note = parse_sync_manifest(manifest);
  MUSTER_TRY(note);
  auto list = storage::load_list(list_path);
  if (!list) {
    ::unlink(list_path.c_str());
    return list.error();
  }
  drop_own_mirror(store);
  const auto trees = trees_to_mirror(*note, directory, volumes_directory_of(store));
  auto any_sync = *note;
  any_sync.number = 1;
  const bool has_other_parts = std::exchange(list->about, text_of(any_sync)) != text_of(any_sync);
  if (has_other_parts)
    // If this member later stops being the owner, `list_mirror` reads this file to fill a replica
    // from the instance's old files.
    ignore_error(storage::write_passing_file(store + sent_name, list->about),
                 "the file only shortens a later first sync");
  note->base = list->mark;
  note->mark = storage::new_list_id();
  bool has_begun = false;
  storage::frame_writer steps([&](std::string_view bytes) {
    return (std::exchange(has_begun, true) || storage::write_all(STDOUT_FILENO, text_of(*note))) &&
           storage::write_all(STDOUT_FILENO, bytes);
  });
  const storage::pause_options pause{
      [&](const auto& work) { return while_frozen(directory, work); }, store};
  const auto reader = "replica-" + list_path.substr(list_path.find_last_not_of("0123456789") + 1);
  const auto has_read =
      runs_as_vm(directory)
          ? write_vm_difference(directory, reader, trees, *list, steps, pause)
          : storage::write_difference(
                trees, *list, steps,
                note->is_ahead || is_at_rest ? std::nullopt : std::optional(pause));
  MUSTER_TRY(has_read);
  if (!has_begun && !has_other_parts) return *has_read ? store_list(*list, list_path) : ok();
  const auto recorded = record_sync_number(directory, store, note->number, sync_durability::now);
  if (!is_at_rest && !note->is_ahead) MUSTER_TRY(recorded);  // a full disk must not prevent a move
  list->mark = note->mark;
  ignore_error(store_list(*list, list_path + next_list), "a full disk must not prevent a move");
  return steps.end()
             ? ok()
             : fail(errc::unavailable, "Failed to send replica data: the output stream was closed");
}

}  // namespace muster::instances

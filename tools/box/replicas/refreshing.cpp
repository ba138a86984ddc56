#include "tools/box/replicas/refreshing.hpp"

#include "storage/differences/difference.hpp"
#include "storage/differences/replay.hpp"
#include "storage/disk/disk_room.hpp"
#include "storage/driver_volumes/anchors.hpp"
#include "storage/identity.hpp"
#include "storage/instances/arrivals.hpp"
#include "storage/instances/file_server_locks.hpp"
#include "storage/instances/trash.hpp"
#include "storage/sizes/counted_folder.hpp"
#include "tools/box/files/copy_tree.hpp"

#include <algorithm>
#include <filesystem>

namespace muster::instances {

namespace {

namespace fs = std::filesystem;
/// The file that stores the version identifier of the file list that this member sent to the source
/// of the refresh.
constexpr const char* offered_mark = "/mark";

std::string offered_trees_path(const std::string& directory) {
  return directory + "/" + offered_name;
}

/// Creates `to` as a copy of the directory `tree`. An instance that has never run has no files of
/// its own, so its copy is empty.
status copy_base_tree(const std::string& tree, const std::string& to) {
  if (auto cloned = storage::try_clone(tree, to)) return *cloned;
  const auto files = begin_files(to);
  MUSTER_TRY(files);
  if (::access(files_in(tree).c_str(), F_OK) == 0) return copy_tree(files_in(tree), *files, [] {});
  return ::mkdir(files->c_str(), S_IRWXU) == 0 ? ok() : creation_failure(*files);
}

}  // namespace

status offer_trees(const std::string& directory, const box::name_pairs& pairs) {
  const auto alone = container_lock::take(directory);
  MUSTER_TRY(alone);
  const auto offered = offered_trees_path(directory);
  std::error_code failed;
  storage::remove_tree(offered, failed);
  fs::create_directories(offered + "/snapshots", failed);
  fs::permissions(offered, fs::perms::owner_all, failed);
  std::vector<storage::scan_root> trees;
  for (const auto& [tree, name] : pairs) {
    const auto to = offered + "/" + name;
    MUSTER_TRY(copy_base_tree(directory + "/" + tree, to));
    trees.push_back({name, files_in(to)});
  }
  const auto list = storage::list_trees(trees);
  MUSTER_TRY(list);
  MUSTER_TRY(storage::write_file_durably(offered + offered_mark, list->mark));
  return storage::write_list(storage::sink_of(STDOUT_FILENO), *list,
                             storage::list_audience::another)
             ? ok()
             : fail(errc::unavailable,
                    "Failed to send the file list: the output stream was closed");
}

status send_tree_changes(const std::string& directory, const std::string& list_path,
                         const box::name_pairs& pairs) {
  const auto alone = container_lock::take(directory);
  MUSTER_TRY(alone);
  MUSTER_TRY(end_file_servers(directory));
  auto list = storage::load_list(list_path);
  MUSTER_TRY(list);
  std::vector<storage::scan_root> trees;
  for (const auto& [tree, name] : pairs) trees.push_back({name, files_in(directory + "/" + tree)});
  const auto is_offered = [&](const auto& tree) { return list->trees.contains(tree.name); };
  if (trees.size() != list->trees.size() || !std::all_of(trees.begin(), trees.end(), is_offered))
    return fail(errc::changed, "the snapshots were changed during the refresh: try again");
  storage::frame_writer steps(storage::sink_of(STDOUT_FILENO));
  steps.text(list->mark).flush();
  MUSTER_TRY(storage::write_difference(trees, *list, steps, std::nullopt));
  return steps.end()
             ? ok()
             : fail(errc::unavailable, "Failed to send the files: the output stream was closed");
}

status receive_tree_changes(const std::string& directory) {
  const auto alone = container_lock::take(directory);
  MUSTER_TRY(alone);
  const auto offered = offered_trees_path(directory);
  storage::frame_reader steps(STDIN_FILENO);
  const auto mark = storage::read_file(offered + offered_mark);
  if (!mark || *mark != steps.text() || ::unlink((offered + offered_mark).c_str()) != 0)
    return fail(errc::changed, "another refresh of the same target has started: try again");
  const storage::write_error_watch disk(directory);
  const auto trees = trees_in(offered);
  const auto directory_for = [&](const std::string& name) -> result<std::string> {
    if (std::find(trees.begin(), trees.end(), name) == trees.end())
      return fail(errc::corrupt, "the source member sent files that this refresh did not request");
    return files_in(offered + "/" + name);
  };
  const auto keep_going = [&] {
    auto room = storage::check_room(directory, 0);
    return room ? disk.sync() : room;
  };
  MUSTER_TRY(storage::replay_difference(steps, {directory_for, keep_going}));
  MUSTER_TRY(disk.sync());
  const auto whole = directory + "/" + arrived_name;
  std::error_code failed;
  storage::remove_tree(whole, failed);
  if (::rename(offered.c_str(), whole.c_str()) != 0) return creation_failure(whole);
  return storage::sync_directory(directory);
}

}  // namespace muster::instances

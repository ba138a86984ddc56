#include "actors/instances/snapshots/upkeep.hpp"

#include "actors/instances/recovery/file_comparison.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/basic/wall_clock.hpp"
#include "schemas/expanded.hpp"
#include "schemas/file_positions.hpp"
#include "storage/data_layout.hpp"
#include "storage/identity.hpp"
#include "storage/instances/arrivals.hpp"
#include "storage/instances/schedule.hpp"
#include "storage/instances/snapshot_names.hpp"
#include "storage/instances/trash.hpp"
#include "storage/owners/provenance.hpp"

#include <algorithm>
#include <ctime>
#include <filesystem>
#include <sys/stat.h>

namespace muster::instances {

namespace {

/// After so long no record is on the way any more.
constexpr std::time_t left_over_min_s = 20;

bool is_left_over(const std::string& path, std::uint64_t now_ms) {
  constexpr std::time_t offered_for_s = 3600;
  const auto least_s = path.ends_with(offered_name) ? offered_for_s : left_over_min_s;
  struct stat about{};
  return ::lstat(path.c_str(), &about) == 0 &&
         static_cast<std::time_t>(now_ms / 1000) - about.st_ctim.tv_sec >= least_s;
}

/// Adds the rows whose time is over, and their files to `kept` of the others.
template <class Row>
void sort_out(const state_view& s, object_id of, const storage::settled_time& now, upkeep& due,
              std::vector<std::string>& kept, std::string (*file)(const Row&)) {
  for (auto& row : s.all<Row>(project_id{of.value})) {
    kept.push_back(file(row));
    if (now.has_expired(row.head.created_ms, row.expires_ms))
      due.expired.emplace_back(std::move(row));
  }
}

std::string backup_file(const backup& b) { return b.uuid; }

/// Beside files that came from elsewhere, or from before, there may be some that are wanted: what
/// lies there when they are seen first stays. What is left over later goes as everywhere.
std::vector<std::string> spared_in(const std::string& data_dir, const std::string& directory,
                                   const std::string& birth, const std::vector<std::string>& trees,
                                   const std::vector<std::string>& files) {
  if (storage::is_created_here(data_dir, directory, birth))
    return storage::load_provenance(data_dir, directory).value_or(storage::provenance{}).spared;
  storage::provenance now{storage::lineage_id_of(data_dir), birth, {}, trees};
  now.spared.insert(now.spared.end(), files.begin(), files.end());
  (void)storage::store_provenance(data_dir, directory, now).ok();  // else at the next look
  return now.spared;
}

}  // namespace

std::string snapshot_tree(const instance_snapshot& s) { return "snapshots/" + s.uuid; }

std::string backups_directory(const std::string& data_dir, const std::string& instance_uuid) {
  return data_dir + paths::instance_backups + "/" + instance_uuid;
}

std::string backup_path(const std::string& data_dir, const instance& of, const backup& b) {
  return backups_directory(data_dir, of.uuid) + "/" + b.uuid;
}

namespace {

using due_snapshot = std::optional<instance_snapshot>;

result<due_snapshot> next_snapshot(const state_view& s, const instance& row,
                                   const string_map& config, std::uint64_t now_ms) {
  std::vector<std::string> taken;
  for (const auto& one : s.all<instance_snapshot>(project_id{row.head.id.value}))
    taken.push_back(one.name);
  auto name = next_snapshot_name(value_in(config, "snapshots.pattern"), taken, now_ms);
  const auto uuid = storage::read_file("/proc/sys/kernel/random/uuid");
  if (!name) return name.error();
  if (!uuid) return due_snapshot{};
  instance_snapshot made;
  made.head.project = {row.head.id.value};
  made.home = row.head.project;
  made.name = *std::move(name);
  made.uuid = uuid->substr(0, uuid->find('\n'));
  const auto end = units::span_end_ms(value_in(config, "snapshots.expiry"), now_ms);
  if (end && *end != now_ms) made.expires_ms = *end;
  return due_snapshot(std::move(made));
}

}  // namespace

result<due_snapshot> scheduled_snapshot(const state_view& s, const instance& row, bool is_running,
                                        std::uint64_t began_ms, std::uint64_t now_ms) {
  const auto config = expand(s, row).config;
  const auto now = static_cast<std::time_t>(now_ms / 1000);
  std::tm at{};
  ::localtime_r(&now, &at);
  if (!names_minute(value_in(config, "snapshots.schedule"), at, row.head.id.value) ||
      (!is_running && !units::is_true(value_in(config, "snapshots.schedule.stopped"))))
    return due_snapshot{};
  for (const auto& one : s.all<instance_snapshot>(project_id{row.head.id.value}))
    if (is_of_run_before(one.head.created_ms, began_ms, now_ms)) return due_snapshot{};
  return next_snapshot(s, row, config, now_ms);
}

result<due_snapshot> repeated_snapshot(const state_view& s, const instance& row,
                                       std::uint64_t now_ms) {
  return next_snapshot(s, row, expand(s, row).config, now_ms);
}

result<due_snapshot> start_snapshot(const state_view& s, const instance& row,
                                    std::uint64_t now_ms) {
  const auto config = expand(s, row).config;
  if (!names_start(value_in(config, "snapshots.schedule"))) return due_snapshot{};
  return next_snapshot(s, row, config, now_ms);
}

upkeep upkeep_of(const state_view& s, const instance& row, const std::string& data_dir,
                 const storage::settled_time& now) {
  upkeep due;
  const auto id = row.head.id;
  const auto directory = container_directory(data_dir, id);
  const auto who = load_container_identity(directory);
  if (!who || who->instance != row.uuid || who->generation != row.generation) return due;
  if (!check_not_held(s, row) || !is_at_recorded_position(s, row, directory)) return due;
  container c;
  c.tree = row.tree;
  std::vector<std::string> kept{tree_name(c, who->how)};
  if (who->how == layout::overlay) kept.emplace_back("rootfs");  // where it is mounted
  sort_out<instance_snapshot>(s, id, now, due, kept, snapshot_tree);
  const auto is_kept = [&](const std::string& name) {
    return std::find(kept.begin(), kept.end(), name) != kept.end();
  };
  sort_out<backup>(s, id, now, due, kept, backup_file);
  std::vector<std::string> trees = trees_in(directory);
  std::vector<std::string> files;
  std::error_code failed;
  for (const auto& entry :
       std::filesystem::directory_iterator(backups_directory(data_dir, row.uuid), failed))
    files.push_back(entry.path().filename().string());
  std::erase_if(trees, is_kept);
  std::erase_if(files, is_kept);
  kept = spared_in(data_dir, directory, who->birth, trees, files);
  for (auto& name : trees)
    if (!is_kept(name) && is_left_over(directory + "/" + name, now.ms))
      due.trees.push_back(std::move(name));
  for (const auto& name : files)
    if (const auto path = backups_directory(data_dir, row.uuid) + "/" + name;
        !is_kept(name) && is_left_over(path, now.ms))
      due.files.push_back(path);
  return due;
}

status discard_unrecorded_backups(const state_view& s, instance left, const std::string& data_dir) {
  constexpr std::uint64_t day_ms = 86'400'000;
  const auto who = load_container_identity(container_directory(data_dir, left.head.id));
  if (!who) return ok();
  left.generation = who->generation;
  // The upkeep spares new files, whose records may still arrive. No record can arrive after the
  // instance has left, so a time in the future switches that grace period off.
  const auto due = upkeep_of(s, left, data_dir, wall_ms() + day_ms);
  for (const auto& file : due.files) MUSTER_TRY(move_backup_to_trash(data_dir, file));
  return ok();
}

}  // namespace muster::instances

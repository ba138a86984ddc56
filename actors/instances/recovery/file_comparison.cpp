#include "actors/instances/recovery/file_comparison.hpp"

#include "actors/instances/recovery/lost.hpp"
#include "actors/state/volumes.hpp"
#include "schemas/attached_volumes.hpp"
#include "schemas/expanded.hpp"
#include "schemas/features.hpp"
#include "schemas/file_positions.hpp"
#include "schemas/intent.hpp"
#include "schemas/shared_pools.hpp"
#include "schemas/volume_replicas.hpp"
#include "storage/data_layout.hpp"
#include "storage/driver_pools/volume_pools.hpp"
#include "storage/instances/position_files.hpp"
#include "storage/owners/pool_mark.hpp"

#include <chrono>
#include <format>
#include <unistd.h>

namespace muster::instances {

namespace {

stored_position own_position(const object& row, const std::string& directory) {
  const auto found = load_position(directory);
  return found && found->of == head_of(row).id ? *found : stored_position{};
}

file_fault compare_positions(const state_view& s, const object& row, const stored_position& files) {
  const auto recorded = last_position_of(s, head_of(row).id);
  if (files.confirmed > recorded.position) return file_fault::newer;
  return recorded.lineage == lineage_of(row) && files.current < recorded.position
             ? file_fault::older
             : file_fault::none;
}

/// Returns the uuids of the snapshots and backups, each with its name.
string_map kept_names(const last_record& record) {
  string_map all;
  for (const auto& row : record.kept)
    if (const auto* one = std::get_if<instance_snapshot>(&row))
      all[one->uuid] = one->name;
    else
      all[std::get<volume_snapshot>(row).uuid] = name_of(row);
  for (const auto& one : record.backups) all[one.uuid] = one.name;
  return all;
}

string_map settings_in(string_map config) {
  std::erase_if(config, [](const auto& item) { return item.first.starts_with("volatile."); });
  return config;
}

/// Returns whether two records of an object name the same files, snapshots and settings.
bool describe_same_state(const last_record& one, const last_record& other) {
  if (kept_names(one) != kept_names(other) || name_of(one.row) != name_of(other.row)) return false;
  if (const auto* v = std::get_if<volume>(&one.row))
    return settings_in(v->config) == settings_in(std::get<volume>(other.row).config);
  const auto& a = std::get<instance>(one.row);
  const auto& b = std::get<instance>(other.row);
  return a.tree == b.tree && a.image_fingerprint == b.image_fingerprint && a.devices == b.devices &&
         a.profiles == b.profiles && a.stateful == b.stateful &&
         settings_in(a.config) == settings_in(b.config);
}

std::string describe_record(const last_record& record) {
  auto changed_ms = head_of(record.row).modified_ms;
  for (const auto& one : record.kept) changed_ms = std::max(changed_ms, head_of(one).modified_ms);
  const std::chrono::sys_seconds changed{std::chrono::seconds(changed_ms / 1000)};
  return std::format("last changed on {:%F %T} UTC, snapshots: {}", changed, record.kept.size());
}

file_comparison describe_difference(const state_view& s, const object& row,
                                    const std::string& directory, file_fault fault) {
  const auto files = read_last_record(directory);
  const bool is_readable = files && table_of(files->row) == table_of(row);
  const auto record = current_record(s, row);
  const auto states = std::format(
      "The files in {} are at position {} ({}). The cluster's record is at position {} ({})",
      directory, own_position(row, directory).current,
      is_readable ? describe_record(*files) : "without a readable record",
      last_position_of(s, head_of(row).id).position, describe_record(record));
  if (fault == file_fault::older) return {fault, true, false, "The files were set back. " + states};
  const auto text = "The cluster's records were set back. " + states;
  if (is_readable && lineage_of(files->row) == lineage_of(row) &&
      describe_same_state(*files, record))
    return {file_fault::none, true, true, text + ". Both have the same snapshots and settings"};
  return {fault, true, false, text};
}

bool exists_on_disk(const std::string& path) { return ::access(path.c_str(), F_OK) == 0; }

}  // namespace

std::string describe_missing(const std::string& path) {
  return "The storage pool is available, but does not have " + path;
}

std::string directory_of(const state_view& s, const object& row, const std::string& data_dir) {
  const auto* v = std::get_if<volume>(&row);
  return v ? paths::volume(data_dir, state::pool_name(s, *v), v->uuid)
           : container_directory(data_dir, head_of(row).id);
}

std::string pool_of_files(const state_view& s, const object& row) {
  const auto* v = std::get_if<volume>(&row);
  return v ? state::pool_name(s, *v) : root_pool_of(expand(s, std::get<instance>(row)).devices);
}

bool has_file_position(const state_view& s, member_id self, const object& row) {
  if (!supports(s, feature::surviving_disks)) return false;
  if (const auto* v = std::get_if<volume>(&row)) {
    if (v->owner != self || awaits_promotion(s, *v) || instance_with_only_copy(s, *v) ||
        fault_of(s, row) == file_fault::lost)
      return false;
  } else if (const auto& i = std::get<instance>(row); i.owner != self ||
                                                      i.status == instance_status::creating ||
                                                      i.status == instance_status::error) {
    return false;
  }
  const auto pool = s.by_name<storage_pool>({}, pool_of_files(s, row));
  return !pool || (!is_shared_driver(pool->driver) && pool->driver != "tmpfs");
}

file_comparison compare_files(const state_view& s, const object& row, const std::string& data_dir) {
  const auto directory = directory_of(s, row, data_dir);
  const auto recorded = position_of(s, row);
  const auto missing = [&](const std::string& path) {
    return file_comparison{file_fault::missing, false, false, describe_missing(path)};
  };
  const auto* i = std::get_if<instance>(&row);
  const auto who = load_container_identity(directory);
  if (!who && who.error().code != errc::not_found) return {fault_of(s, row)};
  // Without a position in this lineage, a transfer of the files may be in progress.
  if (!who || (i && !who->instance.empty() && who->instance != i->uuid))
    return recorded ? missing(directory) : file_comparison{};
  if (i && who->generation < i->generation && !recorded) return {};
  const auto files = own_position(row, directory);
  auto fault = compare_positions(s, row, files);
  if (i && who->generation != i->generation)
    fault = who->generation > i->generation ? file_fault::newer : file_fault::older;
  const auto found = fault == file_fault::none ? file_comparison{.has_files = true}
                                               : describe_difference(s, row, directory, fault);
  if (i && who->generation > i->generation) return {fault, true, false, found.message};
  if (!i || found.fault != file_fault::none || (i->tree.empty() && !files.has_tree)) return found;
  container named;
  named.tree = i->tree;
  const auto tree = directory + "/" + tree_name(named, who->how);
  return exists_on_disk(tree) ? found : missing(tree);
}

bool is_at_recorded_position(const state_view& s, const object& row, const std::string& directory) {
  if (const auto* i = std::get_if<instance>(&row))
    if (const auto who = load_container_identity(directory); who && who->generation > i->generation)
      return false;
  return compare_positions(s, row, own_position(row, directory)) == file_fault::none;
}

std::optional<pool_directory_entry> find_later_generation(const instance& i,
                                                          const std::string& data_dir) {
  std::optional<pool_directory_entry> latest;
  auto generation = i.generation;
  const auto consider = [&](const std::string& pool, const std::string& directory) {
    const auto who = load_container_identity(directory);
    if (!who || who->instance != i.uuid || who->generation <= generation) return;
    generation = who->generation;
    latest = {pool, directory};
  };
  for (const auto& pool : storage::own_pools(data_dir))
    consider(pool, pool_directory(data_dir, pool, i.head.id));
  consider(pool_of(data_dir, i.head.id), container_directory(data_dir, i.head.id));
  return latest;
}

std::optional<lost_one> find_files_after_lost_move(const instance& i, member_id self,
                                                   const std::string& data_dir) {
  const auto later = find_later_generation(i, data_dir);
  if (!later) return std::nullopt;
  const auto who = load_container_identity(later->directory);
  auto was = read_last_record(later->directory);
  const auto* used = who && was ? std::get_if<instance>(&was->row) : nullptr;
  // The files of an aborted move have the next generation too, but never had a record.
  if (!used || used->generation <= i.generation) return std::nullopt;
  const bool is_from_before_rejoin = used->owner != i.owner && used->generation == who->generation;
  if (used->owner != self && !is_from_before_rejoin) return std::nullopt;
  return lost_one{later->pool, later->directory, *who, *std::move(was)};
}

status set_lost_move_aside(instance arriving, member_id self, const std::string& data_dir) {
  if (arriving.owner == self) return ok();
  --arriving.generation;  // the records give the present generation to another member, too
  const auto found = find_files_after_lost_move(arriving, self, data_dir);
  if (!found || storage::shared_pool_at(found->folder)) return ok();
  return set_branch_aside(*found, data_dir);
}

}  // namespace muster::instances

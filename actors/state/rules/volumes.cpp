#include "actors/state/rules/volumes.hpp"

#include "actors/state/volumes.hpp"
#include "schemas/application_replicas.hpp"
#include "schemas/attached_volumes.hpp"
#include "schemas/basic/text_rules.hpp"
#include "schemas/codec/levels.hpp"
#include "schemas/file_positions.hpp"
#include "schemas/intent.hpp"
#include "schemas/projects.hpp"
#include "schemas/replica_policy.hpp"
#include "schemas/shared_pools.hpp"
#include "schemas/volume_replicas.hpp"
#include "schemas/witnesses.hpp"

#include <algorithm>
#include <iterator>

namespace muster::state {

namespace {

/// Its files are where the instance was then, which may have gone to another member since.
status may_snapshot_instance(const state_view& s, const object& row) {
  const auto of = parent_of(row);
  const auto i = s.row<instance>(of.project, of.id);
  if (s.only<cluster>().value_or(cluster{}).level < levels::third || !i ||
      i->generation == std::get<instance_snapshot>(row).was.generation)
    return ok();
  return fail(errc::changed, "the instance was moved to another member in the meantime");
}

status check_snapshot_name(std::string_view name) {
  if (name.find(' ') != std::string_view::npos)
    return fail(errc::bad_request, "Invalid snapshot name: it cannot have spaces");
  return text_rules::check_path_name("snapshot", name);
}
status check_backup_name(std::string_view name) {
  return text_rules::check_path_name("backup", name);
}
status check_volume_name(std::string_view name) {
  return text_rules::check_path_name("volume", name);
}

failure taken_snapshot(std::string_view name) {
  return fail(errc::conflict, "Snapshot \"" + std::string(name) + "\" already exists");
}
failure taken_backup(std::string_view name) {
  return fail(errc::conflict, "Backup \"" + std::string(name) + "\" already exists");
}

/// What users note of the root disk of an instance, as a volume.
void take_volume_notes(string_map& kept, const string_map& wanted) {
  const auto is_note = [](const auto& item) { return item.first.starts_with(volume_notes); };
  std::erase_if(kept, is_note);
  std::copy_if(wanted.begin(), wanted.end(), std::inserter(kept, kept.end()), is_note);
}

/// Of a snapshot only its end and its description change, and notes about its root disk.
template <class Snapshot>
void keep_all_but_expiry(const object& old, object& next) {
  auto kept = std::get<Snapshot>(old);
  const auto& wanted = std::get<Snapshot>(next);
  kept.expires_ms = wanted.expires_ms;
  kept.expires_as = wanted.expires_as;
  if constexpr (requires { kept.was; }) take_volume_notes(kept.was.config, wanted.was.config);
  if constexpr (requires { kept.description; }) kept.description = wanted.description;
  next = std::move(kept);
}

void keep_volume(const object& old, object& next) {
  auto& v = std::get<volume>(next);
  const auto& before = std::get<volume>(old);
  v.pool = before.pool;
  v.owner = before.owner;
  v.content = before.content;
  v.depends_on = before.depends_on;
}

status taken_volume() { return fail(errc::conflict, "Volume by that name already exists"); }

status check_place(const state_view& s, const volume& v, std::string_view name) {
  const auto pool = pool_name(s, v);
  if (!v.content.empty() && is_concurrent_pool(s, pool))
    return fail(errc::bad_request, "Storage pool \"" + pool + "\" holds only file system volumes");
  for (const auto& other : volumes_named(s, v.head.project, pool, name))
    if (other.head.id != v.head.id && (other.owner == v.owner || is_shared_pool(s, pool)))
      return taken_volume();
  return ok();
}

status may_create_volume(const state_view& s, const object& row) {
  const auto& v = std::get<volume>(row);
  if (!s.row<storage_pool>({}, v.pool)) return fail(errc::not_found, "Storage pool not found");
  if (!s.row<member>({}, {v.owner.value})) return fail(errc::not_found, "Cluster member not found");
  if (is_witness(s, v.owner)) return witness_refusal(s.row<member>({}, {v.owner.value})->name);
  return find_volume(s, v.head.project, pool_name(s, v), v.owner, v.name)
             ? taken_volume()
             : check_place(s, v, v.name);
}

/// Its files change with a restore.
status may_replace_volume(const state_view& s, const object& old, const object& next) {
  const auto& v = std::get<volume>(old);
  // The restore of a running instance replaces the files while the instance is briefly stopped.
  if (instance_owning(s, v)) return check_dependent_config(std::get<volume>(next));
  if (std::get<volume>(next).uuid == v.uuid) return ok();
  if (!server_key_of(s, v).empty())
    return fail(errc::bad_request, "Volumes used by Incus itself cannot be restored");
  return check_at_rest(s, v);
}

status check_unused(const state_view& s, const volume& v, const char* by_server) {
  if (!server_key_of(s, v).empty()) return fail(errc::bad_request, by_server);
  if (users_of_volume(s, v).empty() || is_unused_namesake(s, v)) return ok();
  return fail(errc::bad_request, "The storage volume is still in use");
}

status may_erase_volume(const state_view& s, const object& row) {
  // Devices cannot keep a volume whose files are lost.
  if (awaits_promotion(s, std::get<volume>(row)) || has_lost_files(s, row)) return ok();
  return check_unused(s, std::get<volume>(row), "The storage volume is still in use");
}

/// Returns whether the disk devices that name the volume can follow a new name. Replicas, revisions
/// of applications and the volumes of other members would keep the old name.
bool can_rename_in_devices(const state_view& s, const volume& v) {
  if (s.only<cluster>().value_or(cluster{}).level < levels::sixth || instance_owning(s, v) ||
      !server_key_of(s, v).empty())
    return false;
  bool can_follow = true;
  const auto check = [&](const instance& i) {
    can_follow = can_follow && replica_policy_of(s, i).count == 0 && !awaits_promotion(i) &&
                 !i.config.contains(replica_of_key);
  };
  for (const auto& user : users_of_volume(s, v)) {
    if (const auto* i = std::get_if<instance>(&user)) {
      check(*i);
      continue;
    }
    each_user_of_profile(s, std::get<profile>(user), check);
    if (volumes_named(s, v.head.project, pool_name(s, v), v.name).size() > 1) return false;
  }
  return can_follow;
}

status may_rename_volume(const state_view& s, const object& row, std::string_view name) {
  const auto& v = std::get<volume>(row);
  if (can_rename_in_devices(s, v)) {
    auto stopped = check_at_rest(s, v);
    return stopped ? check_place(s, v, name) : stopped;
  }
  if (auto unused = check_unused(s, v, "Volume is used by Incus itself and cannot be renamed");
      !unused)
    return unused;
  return check_place(s, v, name);
}

/// With other files it rests; elsewhere nobody may name it.
status may_remake_volume(const state_view& s, const object& old, const object& next) {
  const auto& v = std::get<volume>(old);
  const auto& now = std::get<volume>(next);
  if (awaits_promotion(s, v)) return needs_promotion(s, v);
  if (v.uuid == now.uuid || !has_lost_files(s, v)) MUSTER_TRY(check_not_held(s, v));
  if (instance_owning(s, v))
    return fail(errc::bad_request, "Cannot move or refresh the dependent volume \"" + v.name +
                                       "\": unset \"dependent\" on its disk first");
  if (v.pool == now.pool && v.owner == now.owner && v.head.project == now.head.project &&
      v.name == now.name)
    return may_replace_volume(s, old, next);
  if (auto unused = check_unused(s, v, "Volume is used by Incus itself and cannot be moved");
      !unused)
    return unused;
  if (!s.row<storage_pool>({}, now.pool)) return fail(errc::not_found, "Storage pool not found");
  if (is_witness(s, now.owner)) return witness_refusal(s.row<member>({}, {now.owner.value})->name);
  if (!s.row<member>({}, {now.owner.value}))
    return fail(errc::not_found, "Cluster member not found");
  return check_place(s, now, now.name);
}

status may_snapshot_volume(const state_view& s, const object& row) {
  const auto of = parent_of(row);
  const auto v = s.row<volume>(of.project, of.id);
  if (v) MUSTER_TRY(check_not_held(s, *v));
  if (v && !server_key_of(s, *v).empty())
    return fail(errc::bad_request, "Volumes used by Incus itself cannot have snapshots");
  if (v && v->content == "iso")
    return fail(errc::bad_request, "ISO volumes are read-only and cannot have snapshots");
  return ok();
}

}  // namespace

table_rules instance_snapshot_rules() {
  return {.noun = "instance-snapshot",
          .collection = "snapshots",
          .may_create = may_snapshot_instance,
          .taken = taken_snapshot,
          .check_name = check_snapshot_name,
          .keep = keep_all_but_expiry<instance_snapshot>};
}

table_rules backup_rules() {
  return {.noun = "instance-backup",
          .collection = "backups",
          .taken = taken_backup,
          .check_name = check_backup_name};
}

table_rules volume_rules() {
  return {.noun = "storage-volume",
          .collection = "volumes/custom",
          .may_create = may_create_volume,
          .may_erase = may_erase_volume,
          .may_rename = may_rename_volume,
          .check_name = check_volume_name,
          .may_replace = may_replace_volume,
          .may_remake = may_remake_volume,
          .keep = keep_volume};
}

table_rules volume_snapshot_rules() {
  return {.noun = "storage-volume-snapshot",
          .collection = "snapshots",
          .may_create = may_snapshot_volume,
          .taken = taken_snapshot,
          .check_name = check_snapshot_name,
          .keep = keep_all_but_expiry<volume_snapshot>};
}

}  // namespace muster::state

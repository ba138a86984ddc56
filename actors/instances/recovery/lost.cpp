#include "actors/instances/recovery/lost.hpp"

#include "actors/instances/recovery/copy_names.hpp"
#include "actors/instances/recovery/file_comparison.hpp"
#include "actors/state/volume_owners.hpp"
#include "actors/state/volumes.hpp"
#include "schemas/attached_volumes.hpp"
#include "schemas/file_positions.hpp"
#include "schemas/intent.hpp"
#include "schemas/projects.hpp"
#include "schemas/relations/identities.hpp"
#include "schemas/volume_replicas.hpp"
#include "storage/data_layout.hpp"
#include "storage/driver_volumes/anchors.hpp"
#include "storage/identity.hpp"
#include "storage/instances/position_files.hpp"
#include "storage/instances/replica_store.hpp"
#include "storage/instances/row_files.hpp"
#include "storage/instances/sync_history_files.hpp"
#include "storage/instances/trash.hpp"
#include "storage/owners/hanging_pools.hpp"
#include "storage/owners/pool_mark.hpp"
#include "storage/owners/provenance.hpp"
#include "storage/threads/resource_lock.hpp"

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>
#include <filesystem>
#include <set>
#include <sys/stat.h>

namespace muster::instances {

namespace fs = std::filesystem;

namespace {

constexpr const char* branch_infix = ".of-lost-move-";

/// Its snapshots and backups.
std::vector<object> kept_of(const state_view& s, const object& row) {
  const auto where =
      table_of(row) == table::volume ? table::volume_snapshot : table::instance_snapshot;
  std::vector<object> all;
  const project_id within{head_of(row).id.value};
  s.each(where, within, [&](const object& one) {
    all.push_back(one);
    return true;
  });
  if (where == table::instance_snapshot)
    for (auto& one : s.all<backup>(within)) all.emplace_back(std::move(one));
  return all;
}

/// Lists the dependent volumes of an instance in `instance::new_volumes`, so that a recovery can
/// tell these volumes from others of the same name.
object with_dependent_volumes(const state_view& s, object row) {
  if (auto* i = std::get_if<instance>(&row))
    for (const auto& [device, v] : dependent_volumes_of(s, *i)) state::add_new_volume(s, *i, v.row);
  return row;
}

std::set<std::string> volumes_known(const state_view& s) {
  std::set<std::string> all;
  std::set<object_id> without_files;
  for (const auto& i : s.all<instance>())
    for (const auto& v : kept_volumes_of(s, i)) without_files.insert(v.row.head.id);
  for (const auto& v : s.all<volume>())
    if (!without_files.contains(v.head.id) && !awaits_promotion(s, v) &&
        fault_of(s, v) != file_fault::lost && fault_of(s, v) != file_fault::newer)
      all.insert(v.uuid);
  return all;
}

/// After a restore the records go on without the files. So does the record of an instance that
/// awaits a promotion, when its former member joins again with its disk.
bool has_record(const state_view& s, object_id id, const container_identity& who,
                bool is_born_here) {
  const auto rows = s.referring<instance>(by_id(table::instance, id));
  if (!rows.empty() && awaits_promotion(rows[0]) && who.generation >= rows[0].generation)
    return false;
  // The cluster's records were set back.
  if (!rows.empty() && !check_not_held(s, rows[0]) &&
      (who.generation > rows[0].generation ||
       (who.generation == rows[0].generation && fault_of(s, rows[0]) == file_fault::newer)))
    return false;
  return !rows.empty() && rows[0].uuid == who.instance &&
         (is_born_here || rows[0].generation <= who.generation);
}

/// Returns whether a directory belongs to an instance in the records, or holds no instance's files.
bool is_accounted_for(const state_view& s, const fs::path& directory,
                      const result<container_identity>& who) {
  const auto id = container_of_name(directory.filename().string());
  const auto rows = s.referring<instance>(by_id(table::instance, id));
  if (!id || (!rows.empty() && (!who || rows[0].uuid == who->instance))) return true;
  return !who && holds_nothing_own(directory.string());
}

/// Its link, unless that number is another's by now.
void remove_link(const std::string& data_dir, const lost_one& lost) {
  const auto name = fs::path(lost.folder).filename().string();
  const auto link = containers_directory(data_dir) + "/" + name;
  std::error_code none;
  if (fs::read_symlink(link, none) == "../storage-pools/" + lost.pool + "/containers/" + name)
    fs::remove(link, none);
}

std::vector<std::string> pool_names(const state_view& s) {
  std::vector<std::string> all;
  for (const auto& pool : s.all<storage_pool>()) all.push_back(pool.name);
  return all;
}

failure cannot_take_up(const std::string& folder) {
  return fail(errc::refused, "cannot recover " + folder + ": " + std::strerror(errno));
}

}  // namespace

void note_record(const state_view& s, const object& row, const std::string& folder,
                 log_index& noted) {
  const auto last = version_of(s, row);
  // After a rollback, the file is the only description of the state on the disk.
  if (noted == last || !is_at_recorded_position(s, row, folder)) return;
  // An arriving instance claims its directory only if the directory contains no other files.
  if (std::holds_alternative<instance>(row) && holds_nothing_own(folder)) return;
  noted = last;

  const auto in = s.row<project>({}, {head_of(row).project.value});
  if (!in) return;
  auto rows = kept_of(s, row);
  rows.insert(rows.begin(), {*in, with_dependent_volumes(s, row)});
  const auto text = encode_rows(rows);
  const auto path = folder + record_name;
  // Writers share the temporary file.
  const storage::resource_lock alone(storage::lock_kind::record_file, path,
                                     storage::brief_lock_timeout);
  if (!alone) {
    noted = {};  // the next upkeep tries again
    return;
  }
  const auto before = storage::read_file(path, row_file_bytes_max);
  if (before && *before == text) return;
  // Without a sync, a power cut could leave an empty file, and a recovery would not find the files.
  if (!storage::write_file_durably(path, text)) noted = {};  // the next upkeep tries again
}

last_record current_record(const state_view& s, const object& row) {
  last_record now{s.row<project>({}, {head_of(row).project.value}).value_or(project{}), row};
  for (auto& one : kept_of(s, row))
    if (const auto* made = std::get_if<backup>(&one))
      now.backups.push_back(*made);
    else
      now.kept.push_back(std::move(one));
  return now;
}

std::vector<lost_one> find_abandoned_branches(const state_view& s, member_id self,
                                              const std::string& data_dir) {
  const auto is_skipped = [&](const fs::path& directory, const container_identity& who,
                              table what) {
    if (what != table::instance) return true;
    const auto rows =
        s.referring<instance>(by_id(table::instance, container_of_name(directory.filename())));
    return rows.empty() || rows[0].uuid != who.instance || rows[0].owner == self ||
           rows[0].generation > who.generation || awaits_promotion(rows[0]) ||
           rows[0].status == instance_status::error || !check_nothing_held(s, rows[0]) ||
           storage::shared_pool_at(directory.parent_path());
  };
  auto all = find_stored_objects(data_dir, pool_names(s), is_skipped);
  // The files of a move that is under way or was aborted have never had a record here.
  std::erase_if(all, [&](const lost_one& one) {
    const auto& was = std::get<instance>(one.was.row);
    const auto now = s.referring<instance>(by_id(table::instance, was.head.id));
    // The record beside the files names a former id of this server if it has joined again.
    return now.empty() || was.owner == now.front().owner || was.generation != one.who.generation;
  });
  return all;
}

status set_branch_aside(const lost_one& branch, const std::string& data_dir) {
  const auto held = container_lock::take(branch.folder, container_lock::when_held::refuse);
  MUSTER_TRY(held);
  if (const auto run = load_run_mark(branch.folder); run && life_of(*run) != life::ended)
    return fail(errc::busy, "an instance is still running from " + branch.folder);
  const auto aside = branch.folder + branch_infix + branch.who.birth;
  if (::rename(branch.folder.c_str(), aside.c_str()) != 0)
    return fail(errc::refused, "cannot move " + branch.folder + ": " + std::strerror(errno));
  remove_link(data_dir, branch);
  storage::remove_provenance(data_dir, branch.folder);
  return storage::sync_directory(fs::path(aside).parent_path());
}

bool is_branch_set_aside(const lost_one& found) {
  return fs::path(found.folder).filename().string().contains(branch_infix);
}

std::vector<lost_one> find_lost(const state_view& s, const std::string& data_dir) {
  const auto volumes = volumes_known(s);
  const auto is_known = [&](const fs::path& directory, const container_identity& who, table what) {
    const auto name = directory.filename().string();
    if (what == table::volume) return volumes.contains(name);
    // In a shared pool, the files have gone with the record.
    const bool is_own = storage::is_created_here(data_dir, directory, who.birth) ||
                        storage::shared_pool_at(directory.parent_path());
    return has_record(s, container_of_name(name), who, is_own);
  };
  return with_copies_apart(s, find_stored_objects(data_dir, pool_names(s), is_known));
}

std::vector<unusable_directory> find_unusable(const state_view& s, const std::string& data_dir) {
  auto accounted = volumes_known(s);
  for (const auto& one : s.all<volume_snapshot>()) accounted.insert(one.uuid);
  std::vector<unusable_directory> all;
  const auto look_in = [&](const std::string& pool, const std::string& above, table what) {
    std::error_code none;
    for (const auto& entry : fs::directory_iterator(above, none)) {
      const auto name = entry.path().filename().string();
      if (entry.is_symlink(none) || !entry.is_directory(none) ||
          name.find('.') != std::string::npos || accounted.contains(name) ||
          fs::is_empty(entry.path(), none))
        continue;
      const auto who = load_container_identity(entry.path());
      const auto was = read_last_record(entry.path());
      if (what == table::instance && is_accounted_for(s, entry.path(), who)) continue;
      if (was && what == table::volume)
        for (const auto& one : was->kept) accounted.insert(std::get<volume_snapshot>(one).uuid);
      if (!who || !was)
        all.push_back({pool, entry.path(), (who ? was.error() : who.error()).detail});
    }
  };
  each_storage_directory(data_dir, pool_names(s), look_in);
  std::erase_if(all, [&](const unusable_directory& d) {
    return accounted.contains(fs::path(d.path).filename().string());  // a snapshot of a lost volume
  });
  return all;
}

const char* deleted_one::suffix() const { return unreplicated ? "-before-move" : failover_suffix; }

std::vector<deleted_one> find_deleted(const std::string& data_dir) {
  std::vector<deleted_one> all;
  for (const auto& thrown : look_into_trash(data_dir)) {
    const auto has = [&](const char* mark) {
      return ::access((thrown.path + mark).c_str(), F_OK) == 0;
    };
    const auto unreplicated = unreplicated_mark_of(thrown.path);
    if (has(replaced_name) && !unreplicated) continue;
    const auto who = load_container_identity(thrown.path);
    auto was = who ? read_last_record(thrown.path) : result<last_record>(who.error());
    if (!was) continue;
    const bool is_left = unreplicated || has(lost_name);
    deleted_one one{{thrown.pool, thrown.path, *who, *std::move(was)},
                    thrown.seconds_ago,
                    is_left,
                    !is_left && has(moved_name),
                    unreplicated ? unreplicated->instance : object_id{}};
    auto& row = one.what.was.row;
    if (auto* i = std::get_if<instance>(&row); i && is_left) set_apart(*i, one.suffix());
    if (auto* v = std::get_if<volume>(&row); v && is_left) set_apart(*v, one.suffix());
    all.push_back(std::move(one));
  }
  return all;
}

std::vector<volume_key> set_volumes_apart(const state_view& s, deleted_one& left) {
  return redirect_volumes(s, left.what.was, left.suffix());
}

std::optional<lost_one> find_unconfirmed_volume(const state_view& s, const std::string& data_dir,
                                                const deleted_one& left, const volume_key& key) {
  const auto home = home_of(s, head_of(left.what.was.row).project, "storage.volumes");
  std::optional<lost_one> newest;
  for (auto& one : find_lost(s, data_dir)) {
    auto was = read_last_record(one.folder);  // `find_lost` may have changed the name
    auto* v = was ? std::get_if<volume>(&was->row) : nullptr;
    if (v == nullptr || one.who.cluster != left.what.who.cluster || one.pool != key.pool ||
        v->head.project != home || name_apart(v->name, left.suffix()) != key.name ||
        (newest && head_of(newest->was.row).modified > v->head.modified))
      continue;
    set_apart(*v, left.suffix());
    one.was = *std::move(was);
    newest = std::move(one);
  }
  return newest;
}

std::set<std::string> volumes_left_behind(const state_view& s,
                                          const std::vector<std::string>& folders) {
  std::map<object_id, std::string> now;
  for (const auto& v : s.all<volume>()) now[v.head.id] = v.uuid;
  std::set<std::string> all;
  for (const auto& folder : folders) {
    if (::access((folder + replaced_name).c_str(), F_OK) == 0) continue;
    const auto was = read_last_record(folder);
    const auto* v = was ? std::get_if<volume>(&was->row) : nullptr;
    if (!v || !now.contains(v->head.id) || now[v->head.id] == v->uuid) continue;
    const auto above = fs::path(folder).parent_path();
    all.insert(folder);
    for (const auto& one : was->kept) all.insert(above / std::get<volume_snapshot>(one).uuid);
  }
  return all;
}

result<lost_one> put_volume_back(const lost_one& deleted, const std::string& data_dir) {
  const auto place = paths::pool(data_dir, deleted.pool) + "/custom/";
  std::error_code failed;
  fs::create_directories(place, failed);  // its own pool may have gone
  ::chmod(place.c_str(), 0711);
  const auto put_back = [&](const std::string& from, const std::string& uuid) -> status {
    if (::access((place + uuid).c_str(), F_OK) == 0) return ok();
    const auto who = load_container_identity(from);
    if (auto noted = storage::record_undelete(data_dir, place + uuid, who ? who->birth : "");
        !noted)
      return noted;
    if (storage::rename_tree(from, place + uuid) == 0) return ok();
    return cannot_take_up(from);
  };
  for (const auto& row : deleted.was.kept) {
    const auto& uuid = std::get<volume_snapshot>(row).uuid;
    for (const auto& thrown : look_into_trash(data_dir))
      if (fs::path(thrown.path).filename().string().starts_with(uuid + "."))
        if (auto back = put_back(thrown.path, uuid); !back) return back.error();
  }
  auto found = deleted;
  const auto& uuid = std::get<volume>(deleted.was.row).uuid;
  if (auto back = put_back(deleted.folder, uuid); !back) return back.error();
  found.folder = place + uuid;
  for (const auto& changed : {place, fs::path(deleted.folder).parent_path().string()})
    if (auto synced = storage::sync_directory(changed); !synced) return synced.error();
  return found;
}

void note_old_folders(const std::string& data_dir) {
  std::vector<std::string> places{containers_directory(data_dir)};
  for (const auto& pool : storage::own_pools(data_dir))
    for (const char* kind : {"/containers", "/custom"})
      if (!storage::shared_pool_at(paths::pool(data_dir, pool)))
        places.push_back(paths::pool(data_dir, pool) + kind);
  std::vector<std::string> old;
  for (const auto& place : places) {
    std::error_code none;
    for (const auto& entry : fs::directory_iterator(place, none))
      if (const auto who = load_container_identity(entry.path()); who && who->birth.empty())
        old.push_back(entry.path());
  }
  storage::record_legacy_provenance(data_dir, old);
}

bool has_no_files_yet(const lost_one& lost) {
  const auto* was = std::get_if<instance>(&lost.was.row);
  return was && was->tree.empty() && was->last_used_ms == 0 &&
         ::access((lost.folder + "/" + tree_name({}, lost.who.how)).c_str(), F_OK) != 0;
}

status take_up(const lost_one& lost, const container& next) {
  const auto held = container_lock::take(lost.folder);
  if (!held) return held.error();
  if (const auto run = load_run_mark(lost.folder); run && life_of(*run) != life::ended)
    return fail(errc::refused,
                "cannot recover the instance: its container is still running from " + lost.folder);
  const auto own = lost.folder + "/" + next.tree;
  if (::access(own.c_str(), F_OK) != 0 &&
      storage::rename_tree(lost.folder + "/" + tree_name({}, lost.who.how), own) != 0)
    return cannot_take_up(own);
  // liblxc would read its old configuration, and create the log under the old id. A start writes a
  // new one.
  if (::unlink((lost.folder + "/config").c_str()) != 0 && errno != ENOENT)
    return cannot_take_up(lost.folder);
  MUSTER_TRY(forget_position(lost.folder));
  // Under the same id, the instance keeps its replicas, which may be newer than these files.
  if (head_of(lost.was.row).id == next.id && lost.who.cluster == next.cluster)
    MUSTER_TRY(keep_sync_history(lost.folder, next.id, lost.who.generation, next.tree));
  else
    MUSTER_TRY(forget_sync_history(lost.folder));
  auto who = lost.who;
  who.instance = next.uuid;
  who.generation = next.generation;
  who.cluster = next.cluster;
  if (auto stored = store_container_identity(lost.folder, who); !stored) return stored;
  const bool is_in_data_dir = lost.pool == "default" && !storage::volume_pool_at(lost.folder) &&
                              !lost.folder.starts_with(paths::pool(next.data_dir, lost.pool) + "/");
  const auto to = is_in_data_dir ? container_directory(next.data_dir, next.id)
                                 : pool_directory(next.data_dir, lost.pool, next.id);
  if (::rename(lost.folder.c_str(), to.c_str()) != 0) return cannot_take_up(lost.folder);
  // After a reset, another instance may have the directory's former name.
  if (const auto before = storage::load_provenance(next.data_dir, lost.folder);
      before && before->creation_token == lost.who.birth)
    storage::remove_provenance(next.data_dir, lost.folder);
  ::unlink((to + lost_name).c_str());  // if it was kept after a failover, it is not any more
  ::unlink((to + moved_name).c_str());
  ::unlink((to + unreplicated_name).c_str());
  forget_copy_suffix(to);
  if (is_in_data_dir) return ok();
  remove_link(next.data_dir, lost);
  std::error_code none;
  fs::create_directories(containers_directory(next.data_dir), none);
  ::chmod(containers_directory(next.data_dir).c_str(), 0711);
  fs::create_directory_symlink(
      "../storage-pools/" + lost.pool + "/containers/" + container_name(next.id),
      container_directory(next.data_dir, next.id), none);
  // Another thread may have created the same link: see `restore_pool_link`.
  if (std::error_code ignored;
      !none || fs::equivalent(container_directory(next.data_dir, next.id), to, ignored))
    return ok();
  return fail(errc::refused,
              "cannot link to the recovered directory " + to + ": " + none.message());
}

status own(const container& it) {
  const auto folder = container_directory(it.data_dir, it.id);
  auto who = load_container_identity(folder);
  if (!who) return who.error();
  who->birth = storage::record_creation(it.data_dir, folder);
  return store_container_identity(folder, *who);
}

}  // namespace muster::instances

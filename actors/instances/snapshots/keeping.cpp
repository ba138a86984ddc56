#include "actors/instances/snapshots/keeping.hpp"

#include "actors/instances/holding.hpp"
#include "actors/instances/ready_state.hpp"
#include "actors/instances/shared/root_disks.hpp"
#include "actors/instances/snapshots/dependent_volumes.hpp"
#include "actors/instances/snapshots/disk_snapshots.hpp"
#include "actors/instances/snapshots/upkeep.hpp"
#include "actors/instances/snapshots/vm_memory.hpp"
#include "actors/reconcile/vm_spec.hpp"
#include "actors/state/snapshot_volumes.hpp"
#include "schemas/attached_volumes.hpp"
#include "schemas/basic/fault_point.hpp"
#include "schemas/basic/wall_clock.hpp"
#include "storage/data_layout.hpp"
#include "storage/disk/folder_use.hpp"
#include "storage/disk/steady_file.hpp"
#include "storage/driver_volumes/anchors.hpp"
#include "storage/identity.hpp"
#include "storage/instances/arrivals.hpp"
#include "storage/instances/trash.hpp"
#include "storage/owners/settled_clock.hpp"

#include <algorithm>
#include <fcntl.h>
#include <filesystem>
#include <unistd.h>

namespace muster::instances {

namespace {

constexpr const char* not_acting = "this server is not currently an active cluster member";

/// Whether the files that a record was to name are nobody's: not when it may yet come.
bool is_refused(const result<outcome>& written) {
  return !written && written.error().code != errc::unknown_outcome;
}

std::string new_tree() { return "tree-" + std::to_string(wall_ms()); }

status told(const subject& of, instance_status seen) {
  auto done = of.with.write(report_instance{key_of(of.row), of.row.generation, seen, ""},
                            of.what.who, of.what.trace);
  return done ? ok() : status(done.error());
}

/// As its record is now, which may be another than before.
status start_again(const subject& of) {
  const auto me = of.with.acting();
  if (!me) return fail(errc::unavailable, not_acting);
  const auto row = me->view->row<instance>(of.row.head.project, of.row.head.id);
  if (!row) return fail(errc::not_found, "Instance not found");
  auto c = container_of(*me->view, *row, of.with.data_dir);
  auto started = vms::choose_cpu(*me->view, *row, c);
  if (started) started = vms::prepare_cold_start(of, c);
  if (started) started = clear_ready_for_start(of.with, key_of(*row));
  if (started) started = of.with.drivers.runtime_of(c).start(c);
  return started ? told(of, instance_status::running) : started;
}

/// Nobody copies its files any more: it never was.
status end_copy(const subject& of) {
  constexpr std::uint64_t order_comes_within_ms = 20'000;
  if (!of.what.is_own || of.what.failing_for_ms < order_comes_within_ms)
    return fail(errc::busy,
                "the instance's files have not been copied yet: if its import or copy was "
                "interrupted, delete the instance and create it again");
  // What is on a disk that is not there now is not missing.
  if (auto there = of.with.drivers.store->check_pool(of.box.pool); !there) return there;
  auto done = of.with.write(erase_object{key_of(of.row), {}}, of.what.who, of.what.trace);
  if (!done) return done.error();
  if (auto gone = of.with.drivers.store->remove(of.box); !gone) return gone;
  return fail(errc::refused,
              "the creation of the instance was interrupted and is being rolled back");
}

/// The file of a backup on its way.
result<std::unique_ptr<storage::steady_file>> begin_file(const std::string& path) {
  std::error_code failed;
  std::filesystem::create_directories(std::filesystem::path(path).parent_path(), failed);
  const int fd = ::open(path.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_NOFOLLOW | O_CLOEXEC, 0600);
  if (fd < 0) return fail(errc::unavailable, "cannot create " + path + ": " + std::strerror(errno));
  return std::make_unique<storage::steady_file>(path, fd);
}

status pack_into(const subject& of, const backup& made, backup_request archive) {
  const auto use = storage::folder_use::begin();
  if (!use) return use.error();
  const auto path = backup_path(of.with.data_dir, of.row, made);
  auto file = begin_file(path);
  if (!file) return file.error();
  archive.take = [&](std::string_view part) { return (*file)->append(part); };
  if (auto packed = of.with.drivers.store->back_up(of.box, archive); !packed) return packed;
  if (auto synced = (*file)->sync(); !synced) return synced;
  return storage::sync_directory(std::filesystem::path(path).parent_path());
}

}  // namespace

bool has_same_files(const instance& now, const instance& before) {
  return now.owner == before.owner && now.generation == before.generation &&
         now.tree == before.tree && now.image_fingerprint == before.image_fingerprint;
}

result<instance> source_now(const subject& of, const instance& asked, bool takes_own) {
  const auto me = of.with.acting();
  if (!me) return fail(errc::unavailable, not_acting);
  auto now = me->view->row<instance>(asked.head.project, asked.head.id);
  const bool is_here = now && now->generation == asked.generation;
  if (is_here && (!takes_own || has_same_files(*now, asked))) return *std::move(now);
  return fail(errc::changed,
              "\"" + asked.name + "\" was changed while it was being copied: try again");
}

status share_tree(const subject& of, const std::string& tree) {
  const auto me = of.with.acting();
  return me ? attach_shared_tree(*me->view, of.with.data_dir, of.row, tree)
            : fail(errc::unavailable, not_acting);
}

status take_snapshot(const subject& of, instance_snapshot made, bool with_memory) {
  if (auto can = with_memory ? vms::check_can_save_memory(of.box, true) : ok(); !can) return can;
  made.was = of.row;
  made.was.head = {};
  if (with_memory) made.was.config[vms::snapshot_stateful_key] = "true";
  if (of.box.is_machine() || !dependent_disks_in(of.row.devices).empty())
    return vms::snapshot_disks(of, std::move(made));
  const auto tree = snapshot_tree(made);
  if (auto copied = of.with.drivers.store->copy_files(of.box, tree); !copied) {
    (void)of.with.drivers.store->drop(of.box, {tree}).ok();
    return copied;
  }
  if (auto shared = share_tree(of, tree); !shared) return shared;
  fault_point("snapshot.before_record");
  const auto done = of.with.write(create_object{made}, of.what.who, of.what.trace);
  if (is_refused(done)) (void)of.with.drivers.store->drop(of.box, {tree}).ok();
  return done ? ok() : status(done.error());
}

status restore_snapshot(const subject& of, const orders::restore& how) {
  const auto& from = how.from;
  const bool with_memory = how.is_stateful;
  const auto me = of.with.acting();
  if (!me) return fail(errc::unavailable, not_acting);
  if (!me->view->row<instance_snapshot>(from.head.project, from.head.id))
    return fail(errc::not_found, "Instance snapshot not found");
  if (auto can = with_memory ? vms::check_can_resume(*me->view, of, from) : ok(); !can) return can;
  MUSTER_TRY(how.is_disk_only ? ok() : state::check_snapshot_volumes(*me->view, of.row, from));
  dependent_restore dependents(of);
  if (auto copied = dependents.prepare(*me->view, how); !copied) return copied;
  const auto tree = new_tree();
  const auto& drivers = of.with.drivers;
  const auto shut =
      drivers.store->block_file_access(of.row.head.id);  // else the old ones would be changed
  if (auto copied = drivers.store->copy_files(of.box, tree, snapshot_tree(from)); !copied) {
    (void)drivers.store->drop(of.box, {tree}).ok();
    return copied;
  }
  if (auto shared = share_tree(of, tree); !shared) return shared;
  const bool runs = drivers.processes->pid_of(of.row.head.id) != 0;
  if (runs)
    if (auto stopped = drivers.runtime_of(of.box).stop(of.box, true, 0); !stopped) return stopped;
  fault_point("restore.before_record");
  const auto done = of.with.write(
      restore_instance{key_of(of.row), of.row.generation,
                       how.is_disk_only ? object_id{} : from.head.id, tree, of.row.tree},
      of.what.who, of.what.trace);
  fault_point("restore.after_record");
  // Which files it has now only the cluster knows. Until it can be asked, it does not run: it is
  // wanted, and begins once its record is known.
  if (!done && done.error().code == errc::unknown_outcome)
    if (auto fresh = of.with.readable(); !fresh) return done.error();
  if (auto switched = done ? dependents.commit() : ok(); !switched) return switched;
  dependents.release();
  volumes::hold_volumes_of(state_of(of.with), of.with.data_dir, key_of(of.row));
  const auto started = runs && !(with_memory && done) ? start_again(of) : ok();
  if (is_refused(done)) (void)drivers.store->drop(of.box, {tree}).ok();
  if (!done) return done.error();
  if (const auto who = load_container_identity(container_directory(of.with.data_dir, of.box.id)))
    (void)drivers.store->drop(of.box, {tree_name(of.box, who->how)}).ok();  // else `tend` does
  return started;
}

/// Another server gets a copy of what runs, as it is at one moment.
status hand_out(const subject& of, backup_request request) {
  const auto& drivers = of.with.drivers;
  auto& tree = request.snapshots.back().first;
  const bool is_snapshot = !tree.empty();
  if (!is_snapshot) tree = of.row.tree;
  if (is_snapshot || drivers.processes->pid_of(of.row.head.id) == 0)
    return drivers.store->send_to_server(of.box, request);
  tree = new_tree();
  return drivers.store->with_temporary_copy(
      of.box, tree, [&] { return drivers.store->send_to_server(of.box, request); });
}

/// What runs stands still only while its files are copied, not while they are packed.
status back_up(const subject& of, const orders::back_up& how) {
  if (how.files->talk) return hand_out(of, *how.files);
  const auto& drivers = of.with.drivers;
  auto archive = *how.files;
  archive.tree = of.row.tree;
  const bool runs = drivers.processes->pid_of(of.row.head.id) != 0;
  if (runs) archive.tree = new_tree();
  const auto pack = [&] {
    return how.made ? pack_into(of, *how.made, archive) : drivers.store->back_up(of.box, archive);
  };
  const auto packed =
      runs ? drivers.store->with_temporary_copy(of.box, archive.tree, pack) : pack();
  if (!how.made) return packed;
  const auto& made = *how.made;
  fault_point("backup.before_record");
  const auto done = packed ? of.with.write(create_object{made}, of.what.who, of.what.trace)
                           : result<outcome>(packed.error());
  if (is_refused(done)) ::unlink(backup_path(of.with.data_dir, of.row, made).c_str());
  return done ? ok() : status(done.error());
}

status take_ready(const container& c, const std::string& folder) {
  const auto directory = container_directory(c.data_dir, c.id);
  const auto settled = settle_root(folder, directory + "/" + c.tree);
  return settled ? storage::sync_directory(directory) : settled;
}

status take_copy(const subject& of, const orders::create& how) {
  const auto to = container_directory(of.with.data_dir, of.row.head.id);
  if (of.row.tree.empty() || ::access((to + "/" + of.row.tree).c_str(), F_OK) == 0) return ok();
  if (!how.files) return end_copy(of);
  if (!how.files->ready.empty()) return take_ready(of.box, how.files->ready);
  if (how.files->talk) return of.with.drivers.store->receive(of.box, *how.files);
  if (!how.files->file.empty()) return of.with.drivers.store->unpack_backup(of.box, *how.files);
  const auto& folders = how.files->snapshots;
  const bool takes_own = std::any_of(folders.begin(), folders.end(),
                                     [](const auto& folder) { return folder.first.empty(); });
  const auto from = source_now(of, *how.source, takes_own);
  if (!from) return from.error();
  const auto me = of.with.acting();
  if (!me) return fail(errc::unavailable, not_acting);
  const auto source = container_of(*me->view, *from, of.with.data_dir);
  const auto mine = load_container_identity(to);
  const auto theirs = load_container_identity(container_directory(of.with.data_dir, source.id));
  if (mine && theirs && mine->how != theirs->how) return different_layouts();
  for (const auto& [old, name] : folders) {
    const auto unfinished = name + ".new";
    if (auto copied = of.with.drivers.store->copy_files(source, unfinished, old, to); !copied)
      return copied;
    if (storage::rename_tree(to + "/" + unfinished, to + "/" + name) != 0)
      return fail(errc::refused, "cannot create " + name + ": " + std::strerror(errno));
    fault_point("copy.between_files");
  }
  fault_point("copy.after_files");
  (void)storage::sync_directory(to + "/snapshots").ok();  // there may be none
  return storage::sync_directory(to);
}

status drop_kept(const subject& of, const object& gone) {
  if (const auto* s = std::get_if<instance_snapshot>(&gone)) {
    auto dropped = of.with.drivers.store->drop(of.box, {snapshot_tree(*s)});
    return dropped && of.box.is_machine() ? vms::drop_volume_snapshots(of, *s) : dropped;
  }
  if (std::get<backup>(gone).stored_on) return ok();  // the member that has the file removes it
  const auto path = backup_path(of.with.data_dir, of.row, std::get<backup>(gone));
  return move_backup_to_trash(of.with.data_dir, path);
}

status tend(const subject& of) {
  const auto due = [&] {
    const auto me = of.with.acting();
    return me ? upkeep_of(*me->view, of.row, of.with.data_dir,
                          storage::settled_now(of.with.data_dir))
              : upkeep{};
  };
  const auto over = due();
  auto erased = ok();
  for (const auto& row : over.expired)
    if (const auto done = of.with.write(erase_object{key_of(row), head_of(row).modified},
                                        of.what.who, of.what.trace);
        !done && done.error().code != errc::not_found)
      erased = done.error();
  const auto left = due();
  for (const auto& file : left.files)
    if (auto moved = move_backup_to_trash(of.with.data_dir, file); !moved) return moved;
  MUSTER_TRY(of.with.drivers.store->drop(of.box, left.trees));
  return erased;
}

}  // namespace muster::instances

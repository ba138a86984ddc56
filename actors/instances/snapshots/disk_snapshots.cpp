#include "actors/instances/snapshots/disk_snapshots.hpp"

#include "actors/host/qemu/hardware_file.hpp"
#include "actors/instances/snapshots/upkeep.hpp"
#include "actors/instances/vms/open_volumes.hpp"
#include "actors/instances/vms/vm_disks.hpp"
#include "actors/instances/vms/vm_warnings.hpp"
#include "actors/pools/volumes/shared_volumes.hpp"
#include "actors/pools/volumes/volume_upkeep.hpp"
#include "actors/reconcile/vm_spec.hpp"
#include "actors/state/volumes.hpp"
#include "schemas/attached_volumes.hpp"
#include "schemas/basic/fault_point.hpp"
#include "schemas/basic/wall_clock.hpp"
#include "schemas/features.hpp"
#include "storage/data_layout.hpp"

#include <algorithm>

namespace muster::instances::vms {

namespace {

/// Returns whether the VM can write to the volume, either as configured or as it currently runs. A
/// running guest may still write to a disk that is read-only from its next start on.
bool is_written_by(const container& c, const volumes::place& files) {
  return writes_to(c, files.directory()) || std::ranges::any_of(c.disks, [&](const disk& d) {
           return d.directory == files.directory() && !d.is_read_only;
         });
}

std::vector<attached_volume> volumes_in_use(const state_view& s, const subject& of) {
  auto all = volumes_of(s, of.row);
  for (auto& v : lingering_volumes(s, of.row, of.box.data_dir)) all.push_back(std::move(v));
  return all;
}

class snapshot_with_volumes {
public:
  snapshot_with_volumes(const subject& of, instance_snapshot made)
      : of_(of), made_(std::move(made)) {}

  status take() {
    const auto me = of_.with.acting();
    if (!me)
      return fail(errc::unavailable, "this server is not currently an active cluster member");
    auto done = copy_and_record(*me->view);
    if (!done && done.error().code != errc::unknown_outcome) undo();
    return done;
  }

private:
  status copy_and_record(const state_view& s) {
    MUSTER_TRY(of_.with.drivers.store->check_pool(of_.box.pool));
    for (const auto& v : volumes_in_use(s, of_)) MUSTER_TRY(add_volume(s, v));
    MUSTER_TRY(copy_all());
    const auto copy = load_copy_outcome(container_directory(of_.box.data_dir, of_.box.id));
    if (copy && supports(s, feature::frozen_snapshots))
      made_.was.config[snapshot_frozen_key] = copy->is_frozen ? "true" : "false";
    MUSTER_TRY(share_tree(of_, snapshot_tree(made_)));
    MUSTER_TRY(volumes::attach_new(s, places_));
    fault_point("snapshot.before_record");
    for (const auto& one : rows_) MUSTER_TRY(write(one));
    return write(made_);
  }

  status add_volume(const state_view& s, const attached_volume& v) {
    const volumes::place from{of_.box.data_dir, v.pool, v.row.uuid};
    const auto owner = instance_owning(s, v.row);
    const bool is_dependent = owner && owner->head.id == of_.row.head.id;
    const bool is_vm_disk =
        v.row.content == "block" && !v.is_shared && is_written_by(of_.box, from);
    if (!is_dependent && !is_vm_disk) return ok();
    auto unnamed = v.row;
    unnamed.config.erase("snapshots.pattern");
    auto row = volumes::next_snapshot(s, unnamed, wall_ms());
    MUSTER_TRY(row);
    row->name = of_.row.name + "-" + made_.name;
    if (s.find(table::volume_snapshot, row->head.project, row->name))
      row->name += "-" + std::to_string(wall_ms());
    row->config = v.row.config;
    row->description = state::description_for(made_);
    row->expires_ms = made_.expires_ms;
    MUSTER_TRY(is_dependent ? tie_to_instance(s, v.row, *row) : ok());
    const volumes::place to{from.data_dir, from.pool, row->uuid};
    MUSTER_TRY(of_.with.drivers.store->check_pool(v.pool));
    places_.push_back(to);
    rows_.push_back(*std::move(row));
    if (!is_vm_disk) {
      directories_.emplace_back(from, to);
      return lock(from, v.row.name);
    }
    copies_.emplace_back(from.directory(), to.files());
    MUSTER_TRY(volumes::make(to, of_.box.cluster));
    MUSTER_TRY(lock(from, v.row.name));
    return lock(to, v.row.name);
  }

  /// Gives the snapshot of a dependent volume the name and the lifetime of the instance's snapshot.
  /// Deletes the snapshot that an interrupted attempt has left under that name.
  status tie_to_instance(const state_view& s, const volume& v, volume_snapshot& row) const {
    row.name = made_.name;
    row.expires_ms = 0;
    const auto left = s.by_name<volume_snapshot>(row.head.project, row.name);
    if (left && left->description.starts_with(state::description_for({})) &&
        !s.find(table::instance_snapshot, made_.head.project, made_.name))
      MUSTER_TRY(of_.with.write(erase_object{key_of(*left), left->head.modified}, of_.what.who,
                                of_.what.trace));
    return volumes::attach_shared(s, of_.box.data_dir, v, false);
  }

  status lock(const volumes::place& files, const std::string& name) {
    auto held = lock_volume(files.directory(), name);
    MUSTER_TRY(held);
    locks_.push_back(*std::move(held));
    return ok();
  }

  /// QEMU copies the disks of a VM at one point in time. For all other files the instance is
  /// paused.
  status copy_all() {
    const auto& drivers = of_.with.drivers;
    const auto tree = snapshot_tree(made_);
    auto done = of_.box.is_machine() ? copy_disks(of_.box, tree, {}, copies_,
                                                  made_.was.config.contains(snapshot_stateful_key))
                                     : ok();
    const auto is_running = [&] { return drivers.processes->pid_of(of_.box.id) != 0; };
    const bool pauses =
        done && !directories_.empty() && is_running() && of_.row.wanted != power::frozen;
    if (pauses) done = drivers.runtime_of(of_.box).freeze(of_.box, true);
    if (done && !of_.box.is_machine()) done = drivers.store->copy_files(of_.box, tree);
    for (const auto& [from, to] : directories_) {
      if (done) done = volumes::copy(from, to, of_.box.cluster);
      if (done) done = lock(to, made_.name);
    }
    const auto resumed =
        pauses && is_running() ? drivers.runtime_of(of_.box).freeze(of_.box, false) : ok();
    return done ? resumed : done;
  }

  status write(const object& row) const {
    const auto done = of_.with.write(create_object{row}, of_.what.who, of_.what.trace);
    return done ? ok() : status(done.error());
  }

  /// Undoes the snapshot.
  void undo() {
    locks_.clear();
    ignore_error(of_.with.drivers.store->drop(of_.box, {snapshot_tree(made_)}),
                 "the instance's upkeep removes a tree that has no record");
    if (!drop_volume_snapshots(of_, made_)) return;
    for (const auto& one : places_)
      ignore_error(volumes::remove_unrecorded(one),
                   "a later cleanup removes directories that have no record");
  }

  const subject& of_;
  instance_snapshot made_;
  std::vector<volume_snapshot> rows_;
  volumes::places places_;
  box::name_pairs copies_;
  std::vector<std::pair<volumes::place, volumes::place>> directories_;
  std::vector<volumes::volume_lock> locks_;
};

}  // namespace

status snapshot_disks(const subject& of, instance_snapshot made) {
  // If an earlier disk copy has left an unreported result (whether the guest was frozen), report
  // and delete that result first, so that it is not attributed to this snapshot.
  if (of.box.is_machine()) update_vm_warnings(of.with, of.row, of.box);
  return snapshot_with_volumes(of, std::move(made)).take();
}

status drop_volume_snapshots(const subject& of, const instance_snapshot& gone) {
  const auto me = of.with.acting();
  if (!me) return fail(errc::unavailable, "this server is not currently an active cluster member");
  for (const auto& v : volumes_in_use(*me->view, of))
    for (const auto& one : me->view->all<volume_snapshot>(project_id{v.row.head.id.value})) {
      if (gone.uuid.empty() || one.description != state::description_for(gone)) continue;
      const auto erased =
          of.with.write(erase_object{key_of(one), one.head.modified}, of.what.who, of.what.trace);
      MUSTER_TRY(erased);
      MUSTER_TRY(volumes::move_to_trash({of.box.data_dir, v.pool, one.uuid}));
    }
  return ok();
}

}  // namespace muster::instances::vms

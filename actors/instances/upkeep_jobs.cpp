#include "actors/instances/upkeep_jobs.hpp"

#include "actors/host/limits/disk_size.hpp"
#include "actors/instances/applications/program_exit.hpp"
#include "actors/instances/drivers/image_volumes.hpp"
#include "actors/instances/drivers/settling.hpp"
#include "actors/instances/failed_instances.hpp"
#include "actors/instances/holding.hpp"
#include "actors/instances/recovery/lost.hpp"
#include "actors/instances/recovery/positions.hpp"
#include "actors/instances/recovery/record_files.hpp"
#include "actors/instances/setting_warnings.hpp"
#include "actors/instances/shared/root_disks.hpp"
#include "actors/instances/size_warning.hpp"
#include "actors/instances/snapshots/shown_names.hpp"
#include "actors/instances/snapshots/snapshot_retries.hpp"
#include "actors/instances/snapshots/upkeep.hpp"
#include "actors/instances/transfer/carrying.hpp"
#include "actors/instances/vms/vm_warnings.hpp"
#include "actors/instances/volume_maintenance.hpp"
#include "actors/reconcile/job_failures.hpp"
#include "schemas/applications.hpp"
#include "schemas/expanded.hpp"
#include "schemas/file_positions.hpp"
#include "schemas/problems/warning_types.hpp"
#include "storage/driver_pools/volume_pools.hpp"
#include "storage/instances/exit_causes.hpp"
#include "storage/owners/hanging_pools.hpp"
#include "storage/owners/provenance.hpp"
#include "storage/owners/settled_clock.hpp"

namespace muster::instances {

namespace {

/// Returns the snapshot that the instance's schedule asks for, at most once in a minute, or the
/// retry of a failed snapshot. Raises a warning if the snapshot cannot be named.
std::optional<instance_snapshot> snapshot_due(const instances_settings& with,
                                              const acting_member& me, const idle_instance& one,
                                              volume_rounds& rounds) {
  const auto now = wall_ms();
  const auto minute = now / 60'000;
  const auto id = one.row.head.id;
  const auto last = rounds.snapshot_minutes.find(id);
  const auto schedule = value_in(expand(*me.view, one.row).config, "snapshots.schedule");
  const bool retries = is_snapshot_retry_due(with, me, key_of(one.row), schedule);
  if (schedule.empty()) {
    note(with, me, warning_type::snapshot_unnamed, key_of(one.row), ok());
    return std::nullopt;
  }
  if (!retries && last != rounds.snapshot_minutes.end() && last->second == minute)
    return std::nullopt;
  auto due = retries
                 ? repeated_snapshot(*me.view, one.row, now)
                 : scheduled_snapshot(*me.view, one.row, one.seen.is_running, rounds.began_ms, now);
  if (due && !*due) return std::nullopt;
  rounds.snapshot_minutes[id] = minute;
  note(with, me, warning_type::snapshot_unnamed, key_of(one.row), due ? ok() : status(due.error()));
  return due ? *std::move(due) : std::nullopt;
}

/// Protects the files of an instance whose new owner has not taken them over. If that member is
/// lost together with the record, these files are the only copy.
void keep_only_copy(const instances_settings& with, const acting_member& me, const instance& row) {
  const auto directory = container_directory(with.data_dir, row.head.id);
  const auto who = load_container_identity(directory);
  if (!who || !storage::is_created_here(with.data_dir, directory, who->birth)) return;
  if (storage::shared_pool_at(directory)) return;
  log_index noted;
  note_record(*me.view, row, directory, noted);
  // Without the provenance, a later cleanup could not tell interrupted backups from foreign files.
  warn_on_error(discard_unrecorded_backups(*me.view, row, with.data_dir),
                "Failed to discard the interrupted backups of instance " + row.name);
  storage::remove_provenance(with.data_dir, directory);
}

void maintain_instance(const instances_settings& with, const idle_instance& one,
                       volume_rounds& rounds, std::vector<due_order>& due) {
  const auto me = with.acting();
  const auto& row = one.row;
  const auto current = me ? me->view->get(key_of(row)) : nullptr;
  // An order may have changed the instance since the actor listed it.
  if (!current || head_of(*current).modified != row.head.modified) return;
  if (row.owner != me->self) {
    if (row.status == instance_status::creating) keep_only_copy(with, *me, row);
    return;
  }
  if (is_machine(row)) handle_vm_fault(with, *me, row);
  const auto directory = container_directory(with.data_dir, row.head.id);
  note_record(*me->view, row, directory, rounds.noted[row.head.id]);
  if (!follow_idle_instance(position_access_of(with), row))
    return due.push_back({key_of(row), orders::maintain{}});
  if (!check_nothing_held(*me->view, row)) return;
  if (row.wanted == power::running && one.seen.is_frozen)  // a copy of its files was interrupted
    return due.push_back({key_of(row), orders::unfreeze{}});
  if (is_application(row.config) && one.is_steady)
    note(with, *me, warning_type::application_exits, key_of(row), ok());
  const bool has_size = std::ranges::any_of(expand(*me->view, row).devices, [](const auto& named) {
    return value_in(named.second, "path") == "/" && named.second.contains("size");
  });
  note(with, *me, warning_type::root_disk_over_size, key_of(row),
       has_size ? check_root_fits_size(container_of(*me->view, row, with.data_dir)) : ok());
  if (auto trimmed = trim_lxc_log(directory); !trimmed)
    with.log("instance " + row.name + ": " + trimmed.error().detail);
  if (auto snapshot = snapshot_due(with, *me, one, rounds))
    due.push_back({key_of(row), orders::snapshot{*std::move(snapshot)}});
  if (upkeep_of(*me->view, row, with.data_dir, storage::settled_now(with.data_dir)).is_due() ||
      has_detached_disks(*me->view, with.data_dir, row))
    due.push_back({key_of(row), orders::maintain{}});
  else
    reconcile::record_job({instance_cleanup_task, key_of(row)}, ok());
}

void write_changed_records(const instances_settings& with, const pool_upkeep& what,
                           volume_rounds& rounds) {
  for (const auto& one : what.instances)
    if (const auto me = with.acting())
      if (const auto row = me->view->row<instance>(one.row.head.project, one.row.head.id)) {
        write_record_of(*me, *row, with.data_dir);
        follow_idle_instance(position_access_of(with), *row);  // the next full pass finds faults
      }
  for (const auto& v : what.changed_volumes)
    if (const auto me = with.acting())
      if (const auto row = me->view->row<volume>(v.head.project, v.head.id);
          row && row->owner == me->self && row->pool == v.pool &&
          fault_of(*me->view, *row) != file_fault::lost) {
        note_record(*me->view, *row, paths::volume(with.data_dir, what.pool, row->uuid),
                    rounds.noted[v.head.id]);
        ignore_error(update_position(position_access_of(with), key_of(v), position_step::follow),
                     "the next full pass tries again");
      }
}

/// Forgets the objects that have left the pool.
void prune_rounds(const acting_member& me, const pool_upkeep& what, volume_rounds& rounds) {
  std::set<object_id> present;
  for (const auto& one : what.instances) present.insert(one.row.head.id);
  for (const auto& v : me.view->referring<volume>(by_id(table::member, me.self)))
    present.insert(v.head.id);
  std::erase_if(rounds.noted, [&](const auto& one) { return !present.contains(one.first); });
  std::erase_if(rounds.snapshot_minutes,
                [minute = wall_ms() / 60'000](const auto& one) { return one.second != minute; });
}

void maintain_limits(const instances_settings& with, const acting_member& me,
                     const std::set<object_id>& running) {
  std::map<object_id, instance> rows;
  std::map<object_id, string_map> configs;
  for (auto& row : me.view->referring<instance>(by_id(table::member, me.self))) {
    if (row.owner == me.self && running.contains(row.head.id))
      configs[row.head.id] = expand(*me.view, row).config;
    rows.emplace(row.head.id, std::move(row));
  }
  vms::resolve_emulation_without_vms(with, me, rows);
  std::map<object_id, string_map> of_containers;
  for (const auto& [id, config] : configs) {
    note(with, me, warning_type::soft_limit_not_enforced, key_of(rows.at(id)),
         check_soft_limit(with.data_dir, id, config));
    if (!is_machine(rows.at(id))) of_containers[id] = config;
  }
  with.drivers.processes->rebalance_cpus(of_containers);
}

}  // namespace

pool_upkeep_result maintain_pool(const std::shared_ptr<const instances_settings>& with,
                                 const pool_upkeep& what, volume_rounds& rounds,
                                 const reconcile::workers& workers) {
  pool_upkeep_result result;
  const auto me = with->acting();
  if (!me) return result;
  if (!what.is_complete) {
    write_changed_records(*with, what, rounds);
    return result;
  }
  prune_rounds(*me, what, rounds);
  handle_failed_volumes(*with, *me, what.pool);
  result.size_enforced = maintain_volumes(with, *me, what.pool, rounds, workers);
  result.gatherings = gatherings_in(with->data_dir, what.pool);
  for (const auto& one : what.instances) maintain_instance(*with, one, rounds, result.orders);
  return result;
}

std::vector<std::string> maintain_member(const std::shared_ptr<const instances_settings>& with,
                                         const std::set<object_id>& running, volume_rounds& rounds,
                                         const reconcile::workers& workers) {
  std::vector<std::string> resolved;
  // The steps that read no pool come first. Each step that deletes files takes a new view.
  if (const auto me = with->acting()) {
    maintain_limits(*with, *me, running);
    maintain_setting_warnings(*with, *me);
    resolved = resolve_size_warnings(*with, *me);
  }
  show_names(with->acting, with->data_dir);
  if (!rounds.has_noted_old_directories && storage::hanging_pools(with->data_dir).empty()) {
    rounds.has_noted_old_directories = true;
    note_old_folders(with->data_dir);
  }
  if (const auto me = with->acting()) remove_orphaned_volumes(*with, *me, rounds);
  ask_for_moved_volumes(with, rounds, workers);
  remove_deleted_image_volumes(state_of(*with), with->data_dir);
  if (const auto me = with->acting()) drop_left_arrivals(*with, *me);
  return resolved;
}

}  // namespace muster::instances

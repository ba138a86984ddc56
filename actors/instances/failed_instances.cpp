#include "actors/instances/failed_instances.hpp"

#include "actors/instances/applications/program_exit.hpp"
#include "actors/state/spreads/warnings.hpp"
#include "actors/state/volumes.hpp"
#include "schemas/applications.hpp"
#include "schemas/attached_volumes.hpp"
#include "schemas/basic/quotes.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/expanded.hpp"
#include "schemas/problems/warning_types.hpp"
#include "schemas/replica_policy.hpp"
#include "storage/data_layout.hpp"
#include "storage/driver_volumes/failed_mounts.hpp"
#include "storage/instances/file_server_locks.hpp"
#include "storage/instances/vm_faults.hpp"
#include "storage/instances/vm_files.hpp"

#include <algorithm>
#include <csignal>

namespace muster::instances {

namespace {

std::optional<process_mark> running_init(const instances_settings& with, const instance& row) {
  const auto pid = with.drivers.processes->pid_of(row.head.id);
  return pid == 0 ? std::nullopt : mark_of(pid);
}

std::optional<vms::vm_fault> recorded_fault(const instances_settings& with, const instance& row) {
  return vms::find_fault(container_directory(with.data_dir, row.head.id) + vms::run_name);
}

const char* warning_for(vms::vm_fault fault) {
  return vms::is_crash(fault) ? warning_type::vm_failed : warning_type::vm_waits_for_space;
}

constexpr const char* failed_volume_advice =
    " has failed after an I/O error, and accepts no writes: check the kernel log, and restart ";

/// Returns the name of the instance's failed root disk, or an empty text.
std::string failed_root_of(const std::set<std::string>& failed, const instance& row) {
  const auto prefix = "containers/" + container_name(row.head.id) + "/";
  const auto at = failed.lower_bound(prefix);
  return at != failed.end() && at->starts_with(prefix) ? *at : "";
}

std::string name_in_pool(const volume& v) { return "custom/" + v.uuid; }

std::vector<instance> running_users_of(const instances_settings& with, const state_view& s,
                                       const volume& v) {
  const auto runs = [&](object_id id) { return with.drivers.processes->pid_of(id) != 0; };
  std::vector<instance> all;
  for (const auto& key : state::users_that_run(s, v, runs))
    if (auto row = runs(key.id) ? s.row<instance>(key.project, key.id) : std::nullopt)
      all.push_back(*std::move(row));
  return all;
}

/// Kills the users of a failed volume, unless one of them would stay stopped.
void restart_users(const instances_settings& with, const state_view& s, const std::string& pool,
                   const std::string& name, const std::vector<instance>& users) {
  std::vector<std::pair<std::string, process_mark>> inits;
  for (const auto& row : users) {
    if (row.wanted != power::running || !restarts_after_crash(s, row) ||
        (is_application(row.config) && !should_restart(row, expand(s, row).config, true)))
      return;
    if (const auto init = running_init(with, row)) inits.emplace_back(row.name, *init);
  }
  // A start may have reset the volume before these processes were identified.
  const auto failed = storage::failed_volumes_in(paths::pool(with.data_dir, pool));
  if (!failed || !failed->contains(name)) return;
  for (const auto& [instance_name, init] : inits) {
    with.log("instance " + instance_name +
             " is killed in order to restart it: the file system of its disk has failed");
    begin_kill(init, SIGKILL);
  }
}

void handle_failed_custom_volume(const instances_settings& with, const acting_member& me,
                                 const std::string& pool, const volume& v) {
  const bool was_reported =
      state::is_raised(*me.view, warning_type::volume_failed, me.self, key_of(v));
  note(with, me, warning_type::volume_failed, key_of(v),
       fail(errc::unavailable, "The file system of storage volume " + in_quotes(v.name) +
                                   failed_volume_advice + "all instances that use the volume"));
  if (const auto users = running_users_of(with, *me.view, v); !users.empty())
    restart_users(with, *me.view, pool, name_in_pool(v), users);
  else if (was_reported)  // no start may follow that would reset the volume
    warn_on_error(storage::reset_failed_volume(paths::pool(with.data_dir, pool), name_in_pool(v)),
                  "Failed to mount storage volume " + v.name + " again");
}

}  // namespace

bool restarts_after_crash(const state_view& s, const instance& row) {
  return units::flag(value_in(expand(s, row).config, "boot.autorestart"))
      .value_or(!replica_policy_of(s, row).healing.empty());
}

void handle_vm_fault(const instances_settings& with, const acting_member& me, const instance& row) {
  resolve_vm_faults(with, me, row);
  // The process is identified first, so that the fault of one run never ends the next run.
  const auto qemu = running_init(with, row);
  const auto fault = qemu ? recorded_fault(with, row) : std::nullopt;
  if (!qemu || !fault) return;
  const auto text = vms::describe_fault(*fault);
  if (vms::is_crash(*fault) && row.wanted == power::running &&
      restarts_after_crash(*me.view, row)) {
    with.log("instance " + row.name + " is killed in order to restart it: " + text);
    begin_kill(*qemu, SIGKILL);
    return;
  }
  const auto* advice = vms::is_crash(*fault) ? ": run incus restart --force" : "";
  note(with, me, warning_for(*fault), key_of(row), fail(errc::unavailable, text + advice),
       *fault != vms::vm_fault::panicked);
}

void resolve_vm_faults(const instances_settings& with, const acting_member& me,
                       const instance& row) {
  const auto fault = running_init(with, row) ? recorded_fault(with, row) : std::nullopt;
  for (const char* type : {warning_type::vm_failed, warning_type::vm_waits_for_space})
    if (!fault || std::string_view(type) != warning_for(*fault))
      note(with, me, type, key_of(row), ok());
}

void handle_failed_volumes(const instances_settings& with, const acting_member& me,
                           const std::string& pool) {
  const auto failed = storage::failed_volumes_in(paths::pool(with.data_dir, pool));
  if (!failed) return with.log("storage pool " + pool + ": " + failed.error().detail);
  const auto& s = *me.view;
  const auto here = by_id(table::member, me.self);
  for (const auto& row : s.referring<instance>(here)) {
    if (row.owner != me.self) continue;
    if (const auto name = failed_root_of(*failed, row); !name.empty()) {
      note(with, me, warning_type::volume_failed, key_of(row),
           fail(errc::unavailable, "The file system of the root disk of " + in_quotes(row.name) +
                                       failed_volume_advice + "the instance"));
      restart_users(with, s, pool, name, {row});
    } else if (state::is_raised(s, warning_type::volume_failed, me.self, key_of(row)) &&
               pool_of(with.data_dir, row.head.id) == pool) {
      note(with, me, warning_type::volume_failed, key_of(row), ok());
    }
  }
  for (const auto& v : s.referring<volume>(here))
    if (failed->contains(name_in_pool(v)))
      handle_failed_custom_volume(with, me, pool, v);
    else if (state::pool_name(s, v) == pool)
      note(with, me, warning_type::volume_failed, key_of(v), ok());
}

status reset_failed_volumes(const instances_settings& with, const state_view& s,
                            const instance& row) {
  const auto root_pool = paths::pool(with.data_dir, pool_of(with.data_dir, row.head.id));
  const auto failed = storage::failed_volumes_in(root_pool);
  MUSTER_TRY(failed);
  if (const auto name = failed_root_of(*failed, row); !name.empty()) {
    MUSTER_TRY(end_file_servers(container_directory(with.data_dir, row.head.id)));
    MUSTER_TRY(storage::reset_failed_volume(root_pool, name));
  }
  for (const auto& v : volumes_of(s, row)) {
    const auto pool = paths::pool(with.data_dir, v.pool);
    const auto in_pool = pool == root_pool ? failed : storage::failed_volumes_in(pool);
    MUSTER_TRY(in_pool);
    if (!in_pool->contains(name_in_pool(v.row))) continue;
    if (!running_users_of(with, s, v.row).empty())
      return fail(errc::busy, "The file system of storage volume " + in_quotes(v.row.name) +
                                  " has failed, and cannot be mounted again while another "
                                  "instance uses it: stop all instances that use the volume");
    MUSTER_TRY(storage::reset_failed_volume(pool, name_in_pool(v.row)));
  }
  return ok();
}

}  // namespace muster::instances

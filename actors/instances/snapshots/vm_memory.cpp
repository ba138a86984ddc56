#include "actors/instances/snapshots/vm_memory.hpp"

#include "actors/host/process/box_client.hpp"
#include "actors/host/qemu/changes.hpp"
#include "actors/host/qemu/cpu_baseline.hpp"
#include "actors/host/qemu/hardware_file.hpp"
#include "actors/host/qemu/qemu.hpp"
#include "actors/host/qemu/running_vm.hpp"
#include "actors/host/qemu/tpm_certificates.hpp"
#include "actors/instances/snapshots/upkeep.hpp"
#include "actors/reconcile/instance_spec.hpp"
#include "actors/reconcile/vm_spec.hpp"
#include "actors/state/restrictions/volatile_keys.hpp"
#include "schemas/basic/fault_point.hpp"
#include "schemas/basic/quotes.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/features.hpp"
#include "storage/data_layout.hpp"
#include "storage/identity.hpp"
#include "storage/instances/vm_files.hpp"

namespace muster::instances::vms {

namespace {

constexpr std::chrono::minutes memory_idle_timeout{2};

void forget_saved_state(const subject& of) {
  if (const auto done = record_saved_state(of, false); !done)
    of.with.log("Instance " + of.row.name + " is still marked as stateful: " + done.error().detail);
}

status start_from_memory(const instance_drivers& drivers, const container& c) {
  auto done = drivers.store->activate_root(c);
  if (done) done = box::run_into(box::start_stateful{c}, memory_idle_timeout);
  drivers.processes->forget(c.id);
  if (done) ignore_error(drivers.vms->limit(c), "the next reconciliation reports rejected limits");
  return done;
}

/// The file that `suspend_for_shutdown` leaves for the next start.
std::string suspension_file(const container& c) {
  return container_directory(c.data_dir, c.id) + "/suspended";
}

/// Differs after a failover or a restore, which make the saved memory outdated.
std::string suspension_mark(const container& c) {
  return std::to_string(c.generation) + " " + c.tree;
}

std::string memory_obstacle(const container& c, bool for_snapshot) {
  const auto* vm = c.if_vm();
  if (vm == nullptr) return "it is a container";
  if (vm->has_old_members) return "not all members are upgraded";
  if (!units::is_true(value_in(c.config, "migration.stateful")))
    return "migration.stateful is not set";
  if (c.is_ephemeral && !for_snapshot) return "it is ephemeral";
  const auto has = running_hardware(c);
  if (!has) return "it is not running";
  for (const auto& one : vm->drives)
    if (one.kind == drive_kind::root && one.state_bytes_max != 0 &&
        one.state_bytes_max < has->base.mib << 20)
      return "limits.memory exceeds size.state of its root disk: raise or unset size.state";
  if (for_snapshot && writable_nodes(*has).size() > 1)
    return "it has further writable disks, which a restore would not take back";
  // The configuration is what project limits count, and what a restore brings back.
  if (const auto pending = pending_changes_of(c); !pending.empty())
    return "a change of " + pending.begin()->first + " is pending: restart it first";
  return live_move_obstacle(*has, virtual_machine(c));
}

}  // namespace

status record_saved_state(const subject& of, bool is_saved) {
  const auto me = of.with.acting();
  auto row = me ? me->view->row<instance>(of.row.head.project, of.row.head.id) : std::nullopt;
  if (!row) return fail(errc::unavailable, "this server is not currently an active cluster member");
  if (is_saved && value_in(row->config, saved_state_key) == saved_state_value(*row)) return ok();
  if (is_saved)
    row->config[saved_state_key] = saved_state_value(*row);
  else if (row->config.erase(saved_state_key) == 0)
    return ok();
  const auto written = of.with.write(replace_object{*row, row->head.modified}, {}, of.what.trace);
  return written ? ok() : status(written.error());
}

status check_can_save_memory(const container& c, bool for_snapshot) {
  const auto why = memory_obstacle(c, for_snapshot);
  return why.empty() ? ok()
                     : fail(errc::bad_request, "Cannot save the memory of " +
                                                   in_quotes(c.host_name) + ", because " + why);
}

status check_can_resume(const state_view& s, const subject& of, const instance_snapshot& from) {
  const auto saved = load_hardware(files_of(of.box, snapshot_tree(from)) + saved_state_name);
  if (!from.was.config.contains(snapshot_stateful_key) || !saved)
    return fail(errc::bad_request, "Stateful snapshot restore requested but snapshot is stateless");
  auto restored = container_of(s, state::restored(of.row, from.was), of.box.data_dir);
  restored.tree = snapshot_tree(from);
  const auto& base = saved->base;
  const auto why =
      base.has_kvm ? cpu_obstacle(base.processor, base.cpu_vendor, cpu_of_member(s, of.row.owner))
                   : "";
  const auto fits = why.empty()
                        ? box::run_into(box::check_saved_state{restored}, memory_idle_timeout)
                        : fail(errc::refused, why);
  return fits ? fits
              : fail(errc::bad_request, "Cannot restore the memory of the snapshot " +
                                            in_quotes(from.name) + ": " + fits.error().detail +
                                            ". Undo that change, or leave out --stateful");
}

bool has_interrupted_stop(const subject& of) {
  return value_in(of.row.config, saved_state_key) == saved_state_value(of.row) &&
         memory_obstacle(of.box, false).empty();
}

string_map keys_of_stateful_stop(const subject& of) {
  const auto me = of.with.acting();
  if (!me || !supports(*me->view, feature::atomic_stateful_stops)) return {};
  return {{saved_state_key, saved_state_value(of.row)}};
}

status stop_with_memory(const subject& of) {
  fault_point("stateful_stop.after_record");
  auto done = record_saved_state(of, true);
  if (done) done = box::run_into(box::stop_stateful{of.box}, memory_idle_timeout);
  of.with.drivers.processes->forget(of.box.id);
  if (!done) forget_saved_state(of);
  return done;
}

status start_or_resume(const subject& of, std::optional<bool> is_stateful) {
  if (is_stateful == true && !has_saved_state(of.row))
    return fail(errc::bad_request, "Instance has no existing state to restore");
  if (is_stateful == true && !path_exists(files_of(of.box) + saved_state_name) &&
      path_exists(files_of(of.box) + root_name)) {
    forget_saved_state(of);
    return fail(errc::refused, "The memory of " + in_quotes(of.row.name) +
                                   " is lost, because its stop was interrupted or its member "
                                   "failed: start the instance again to boot it");
  }
  const auto mark = storage::read_file(suspension_file(of.box));
  const bool is_suspended = mark && *mark == suspension_mark(of.box);
  ::unlink(suspension_file(of.box).c_str());
  if (is_suspended && of.what.is_own) is_stateful.reset();
  if (is_stateful.value_or(is_suspended || has_saved_state(of.row))) {
    auto resumed = start_from_memory(of.with.drivers, of.box);
    if (resumed) forget_saved_state(of);
    if (resumed || is_stateful) return resumed;
    of.with.log("Instance " + of.row.name +
                " boots instead of resuming: " + resumed.error().detail);
  }
  const auto me = of.with.acting();
  if (!me) return fail(errc::unavailable, "this server is not currently an active cluster member");
  auto c = of.box;
  auto done = choose_cpu(*me->view, of.row, c);
  if (done) done = prepare_cold_start(of, c);
  if (done) done = of.with.drivers.vms->start(c);
  if (done) forget_saved_state(of);
  return done;
}

status suspend_for_shutdown(const instance_drivers& drivers, const container& c) {
  auto done = check_can_save_memory(c, false);
  if (done) done = box::run_into(box::stop_stateful{c}, memory_idle_timeout);
  drivers.processes->forget(c.id);
  return done ? storage::write_file_durably(suspension_file(c), suspension_mark(c)) : done;
}

status prepare_cold_start(const subject& of, const container& c) {
  if (const auto* vm = c.if_vm(); vm == nullptr || vm->tpm.empty()) return ok();
  const auto me = of.with.acting();
  if (!me) return fail(errc::unavailable, "this server is not currently an active cluster member");
  const auto active = of.with.drivers.store->activate_root(c);
  return active
             ? certify_new_tpm(c, me->view->only<server_config>().value_or(server_config{}).config)
             : active;
}

}  // namespace muster::instances::vms

#include "tools/box/qemu/lifecycle.hpp"

#include "actors/host/instance_devices/device_rules.hpp"
#include "actors/host/limits/cgroups.hpp"
#include "actors/host/qemu/changes.hpp"
#include "actors/host/qemu/confined_requests.hpp"
#include "actors/host/qemu/hardware_file.hpp"
#include "actors/host/qemu/qemu.hpp"
#include "actors/host/qemu/qemu_migration.hpp"
#include "actors/host/qemu/running_vm.hpp"
#include "actors/host/qemu/startup_commands.hpp"
#include "schemas/basic/quotes.hpp"
#include "storage/data_layout.hpp"
#include "storage/disk/sha256.hpp"
#include "storage/identity.hpp"
#include "storage/instances/vm_faults.hpp"
#include "storage/instances/vm_files.hpp"
#include "tools/box/devices/routed_nics.hpp"
#include "tools/box/qemu/cdroms.hpp"
#include "tools/box/qemu/device_loans.hpp"
#include "tools/box/qemu/disk_files.hpp"
#include "tools/box/qemu/kvm_probe.hpp"
#include "tools/box/qemu/monitor.hpp"
#include "tools/box/qemu/reconfiguration.hpp"
#include "tools/box/qemu/saved_state.hpp"
#include "tools/box/qemu/taps.hpp"

#include <algorithm>
#include <csignal>
#include <filesystem>
#include <set>
#include <sys/socket.h>
#include <sys/stat.h>

namespace muster::instances::vms {

namespace {

std::string directory_of(const container& c) { return container_directory(c.data_dir, c.id); }

void remove_directory(const std::string& directory) {
  std::error_code ignored;
  std::filesystem::remove_all(directory, ignored);
}

/// Kills the processes that are left from the VM's last run.
status kill_leftover_processes(const virtual_machine& c) {
  const auto directory = directory_of(c);
  if (const auto run = load_run_mark(directory); run && run->init.pid != 0) {
    thaw(c.data_dir, c.id);
    MUSTER_TRY(kill_process(run->init));
    if (!wait_until_ended(run->monitor, 1000)) MUSTER_TRY(kill_process(run->monitor));
  }
  remove_all_device_rules(directory, device_rules::kind::forward);
  clean_up_taps(directory);
  ::unlink((directory + halted_name).c_str());
  if (!has_incoming(directory)) remove_cgroups(c.data_dir, c.id);
  auto returned = return_devices(c);
  if (returned || returned.error().code != errc::timed_out) forget_run_mark(directory);
  return returned;
}

/// Checks that the root disk is not larger than its configured size, because project limits count
/// only the configured size. A backup or a changed profile may specify a smaller size than the disk
/// has.
status check_root_size(const virtual_machine& c) {
  constexpr std::uint64_t rounded_by = 16U << 20;  // pools of other servers round sizes up
  std::error_code none;
  const auto has = std::filesystem::file_size(files_of(c) + root_name, none);
  if (none || !has_root_disk_size(c.vm()) || has <= root_disk_bytes(c.vm()) + rounded_by)
    return ok();
  return fail(errc::bad_request, "the VM's disk has " + std::to_string(has >> 20) +
                                     " MiB: set the root disk to at least that size");
}

/// Plans the hardware for a boot, and creates the CD-ROMs in the run directory.
result<hardware> prepare_boot(const virtual_machine& c, const std::string& run) {
  auto host = inspect_host();
  const auto with_kvm = plan_hardware(c, host, false);
  const auto has_kvm = with_kvm ? choose_kvm(with_kvm->base, c.data_dir) : with_kvm.error();
  MUSTER_TRY(has_kvm);
  host.has_kvm = *has_kvm;
  auto all = plan_hardware(c, host, !agent_program().empty());
  MUSTER_TRY(all);
  if (all->base.firmware == "bios" && !initial_variables_of(c.config).empty())
    return fail(errc::bad_request, "the keys initial.* need UEFI: unset them, or security.csm");
  MUSTER_TRY(check_root_size(c));
  for (const auto& n : c.nics) MUSTER_TRY(probe_neighbours(n));
  MUSTER_TRY(grow_root(files_of(c), root_disk_bytes(c.vm())));
  MUSTER_TRY(make_cdroms(c, *all, run));
  return all;
}

status run_qemu(const virtual_machine& c, bool from_memory) {
  MUSTER_TRY(kill_leftover_processes(c));
  const auto directory = directory_of(c);
  const auto dir = directory + run_name;
  const auto tree = files_of(c);
  MUSTER_TRY(check_qemu());
  remove_directory(dir);
  if (::mkdir(dir.c_str(), 0700) != 0) return errno_failure("create " + dir);
  const auto held = hold_volumes(c);
  auto all = from_memory ? load_saved_hardware(c, dir) : prepare_boot(c, dir);
  MUSTER_TRY(all);
  for (const char* log : {"/console.log", "/console.log.1"}) ::unlink((directory + log).c_str());
  MUSTER_TRY(
      store_start_mark(directory, tree_name(c, layout::copy), shutdown_patience_s(c.config)));
  const auto qemu = launch(c, *all, dir, tree, from_memory);
  MUSTER_TRY(qemu);
  const auto marked = store_run_mark(directory, *qemu);
  qmp to(dir);
  // If QEMU does not answer, report that error in preference to an earlier one, because it contains
  // QEMU's own message.
  if (auto answers = to.execute("query-status"); !answers || !marked) {
    ::kill(*qemu, SIGKILL);
    return answers ? marked : answers;
  }
  MUSTER_TRY(run_startup_commands(to, c, all->base, "early"));
  MUSTER_TRY(assemble({c, dir, tree, to, all->base}, *all));
  MUSTER_TRY(store_hardware(dir, *all));
  MUSTER_TRY(connect_all(c));
  MUSTER_TRY(run_startup_commands(to, c, all->base, "pre-start"));
  // The reset lets the firmware see the added devices.
  MUSTER_TRY(from_memory ? load_saved_memory(c, to) : to.execute("system_reset"));
  MUSTER_TRY(discard_saved_state(c));
  MUSTER_TRY(to.execute("cont"));
  return run_startup_commands(to, c, all->base, "post-start");
}

std::string file_identity(const std::string& path) {
  struct stat about{};
  return ::stat(path.c_str(), &about) == 0
             ? std::to_string(about.st_dev) + ":" + std::to_string(about.st_ino)
             : "none";
}

/// Returns the QEMU process of a VM that has completely arrived by live migration, provided that
/// the process still uses the VM's current disk file. Another transfer may have replaced the files
/// in the meantime.
std::optional<process_mark> completed_incoming_vm(const virtual_machine& c) {
  const auto directory = directory_of(c) + incoming_name;
  const auto one = find_incoming_vm(directory);
  if (!one || !path_exists(directory + whole_name) ||
      one->disk != file_identity(files_of(c) + root_name))
    return std::nullopt;
  return one->qemu;
}

status take_over(const virtual_machine& c, const process_mark& qemu) {
  const auto directory = directory_of(c);
  const auto dir = directory + run_name;
  MUSTER_TRY(
      store_start_mark(directory, tree_name(c, layout::copy), shutdown_patience_s(c.config)));
  MUSTER_TRY(store_run_mark(directory, qemu.pid));
  remove_directory(dir);
  if (::rename((directory + incoming_name).c_str(), dir.c_str()) != 0)
    return errno_failure("create " + dir);
  MUSTER_TRY(qmp(dir).execute("cont"));
  // The guest now runs only here, so no failure below may stop it.
  if (auto has = load_hardware(dir)) {
    connect_after_move(c, *has);
    ignore_error(store_hardware(dir, *has), "the next reconfiguration detects the failed write");
  }
  return ok();
}

/// Adapts a device of a VM that is arriving by live migration to this member's volumes and
/// host-side settings. The attributes that the guest sees do not change.
status localize(const virtual_machine& c, const std::string& name, vm_device& one,
                const vm_device& here, const string_map& moved) {
  const auto mark = value_in(one.limits, "content");
  const auto old = std::filesystem::path(value_in(one.attributes, "volume")).filename().string();
  one = with_live_attributes(one, here);
  if (here.attributes.contains("volume")) one.attributes["volume"] = here.attributes.at("volume");
  if (one.slot == absent_slot) return ok();
  if (moved.contains(old)) {
    const auto attached = std::ranges::find(c.vm().drives, name, &drive::device);
    if (attached == c.vm().drives.end())
      return fail(errc::refused, "the VM no longer has the disk \"" + name + "\"");
    one.attributes["volume"] =
        c.data_dir + paths::pools + "/" + attached->pool + "/custom/" + moved.at(old);
    return ok();
  }
  if (one.kind() == "disk" && !one.is_read_only())
    return fail(errc::refused,
                "the disk of the device " + in_quotes(name) + " was not transferred");
  auto same = check_fingerprint(c, name, one, mark);
  return same || same.error().code != errc::changed
             ? same
             : fail(errc::refused, same.error().detail + " on this member: rename or detach it");
}

/// Connects the NICs and proxy devices of an incoming VM as a test, so that a failure aborts the
/// move while the source still runs. Disconnects them again, because they would attract the guest's
/// traffic.
status try_connections(const virtual_machine& c) {
  auto done = connect_all(c);
  remove_all_device_rules(directory_of(c), device_rules::kind::forward);
  for (const auto& n : c.nics)
    if (auto undone = disconnect_tap(c, n); done && !undone) done = undone;
  return done;
}

/// Returns the hardware that the source of a live move has sent, with this member's devices in the
/// same slots.
result<hardware> load_incoming_hardware(const virtual_machine& c, const std::string& tree,
                                        const std::string& directory) {
  std::error_code failed;
  std::filesystem::copy(tree + precopy_directory_name, directory, failed);
  if (failed) return fail(errc::refused, "cannot create " + directory + ": " + failed.message());
  remove_directory(tree + precopy_directory_name);
  auto all = load_hardware(directory);
  MUSTER_TRY(all);
  MUSTER_TRY(check_accelerator(c, all->base));
  const auto here = vm_devices_of(c);
  const auto moved = moved_volumes_in(directory);
  all->failed.clear();
  for (auto& [name, one] : all->devices) {
    const auto at = here.find(name);
    if (name.starts_with('/')) continue;
    if (at == here.end())
      return fail(errc::refused, "device \"" + name + "\" is not available on this member");
    MUSTER_TRY(localize(c, name, one, at->second, moved));
  }
  return all;
}

/// Exports each writable disk through a second block node: see `start_nbd_server`.
status start_migration_listeners(const hotplug_context& w, const hardware& all) {
  MUSTER_TRY(start_nbd_server(w.to, w.directory));
  const auto nodes = writable_nodes(all);
  for (const auto& [name, one] : all.devices) {
    const auto node = backend_id_of(name, one);
    if (std::ranges::count(nodes, node) == 0) continue;
    const auto file = open_disk(w.c, name, one, w.tree + root_name);
    MUSTER_TRY(file);
    MUSTER_TRY(w.to.add_file(copy_node_of(node), storage::descriptor(*file).fd,
                             value_in(one.attributes, "cache")));
    MUSTER_TRY(w.to.execute("block-export-add", {{"type", "nbd"},
                                                 {"id", node},
                                                 {"name", node},
                                                 {"node-name", copy_node_of(node)},
                                                 {"writable", true}}));
  }
  return set_migration_options(w.to);
}

status pause_and_save_state(const virtual_machine& c, const std::string& to) {
  qmp qemu(directory_of(c) + run_name);
  cancel_copies(qemu);
  MUSTER_TRY(qemu.execute("stop"));
  return save_state(c, qemu, to);
}

status run_incoming_qemu(const virtual_machine& c) {
  const auto dir = directory_of(c) + incoming_name;
  const auto tree = files_of(c, arrived_name + ("/" + tree_name(c, layout::copy)));
  auto all = load_incoming_hardware(c, tree, dir);
  MUSTER_TRY(all);
  const auto qemu = launch(c, *all, dir, tree, true);
  MUSTER_TRY(qemu);
  MUSTER_TRY(storage::write_passing_file(
      dir + waiting_name, std::to_string(*qemu) + " " +
                              mark_of(*qemu).value_or(process_mark{0, "0"}).since + " " +
                              file_identity(tree + root_name)));
  qmp to(dir);
  MUSTER_TRY(assemble({c, dir, tree, to, all->base}, *all));
  MUSTER_TRY(store_hardware(dir, *all));
  MUSTER_TRY(try_connections(c));
  return start_migration_listeners({c, dir, tree, to, all->base}, *all);
}

}  // namespace

status check_own_files(const virtual_machine& c) {
  const auto who = load_container_identity(directory_of(c));
  return who ? check_container_identity(*who, c) : who.error();
}

status start_vm(const virtual_machine& c) {
  MUSTER_TRY(check_own_files(c));
  const auto come = completed_incoming_vm(c);
  if (!come && qemu_of(c)) return fail(errc::refused, "The instance is already running");
  if (!come) kill_incoming(directory_of(c));
  auto runs = come ? take_over(c, *come) : run_qemu(c, false);
  if (runs) return runs;
  kill_incoming(directory_of(c));
  ignore_error(kill_leftover_processes(c), "the next start kills leftover processes again");
  return fail(runs.error().code, "Failed to start the virtual machine: " + runs.error().detail);
}

status stop_vm(const box::stop& request) {
  // The power button is pressed repeatedly, because a booting guest ignores it.
  constexpr int press_every_ms = 3000;
  const auto directory = directory_of(request.target);
  const auto qemu = qemu_of(request.target);
  const auto why = storage::read_file(directory + halted_name);
  const bool can_shut_down = !has_fault(directory + run_name, vm_fault::halted) &&
                             !has_fault(directory + run_name, vm_fault::panicked);
  if (qemu && !request.force && can_shut_down && !(why && *why == halted_to_hand_over)) {
    MUSTER_TRY(why ? cancel_copies_and_resume(directory) : ok());
    const auto timeout_s = static_cast<int>(request.timeout_s);
    for (std::int64_t left_ms = 1000LL * timeout_s; is_alive(*qemu); left_ms -= press_every_ms) {
      if (left_ms <= 0) return fail(errc::refused, not_stopped_within(timeout_s));
      ignore_error(qmp(directory + run_name).execute("system_powerdown"), "QEMU may have exited");
      wait_until_ended(*qemu, static_cast<int>(std::min<std::int64_t>(left_ms, press_every_ms)));
    }
  }
  kill_incoming(directory);
  return kill_leftover_processes(virtual_machine(request.target));
}

status start_vm_stateful(const virtual_machine& c) {
  MUSTER_TRY(check_own_files(c));
  if (qemu_of(c)) return fail(errc::refused, "The instance is already running");
  kill_incoming(directory_of(c));
  auto runs = run_qemu(c, true);
  if (runs) return runs;
  ignore_error(kill_leftover_processes(c), "the next start kills leftover processes again");
  return fail(errc::refused,
              "Cannot resume " + in_quotes(c.host_name) + ": " + runs.error().detail +
                  ". To discard the saved memory and boot, use incus start --stateless");
}

/// The saved state is renamed into place only after QEMU has exited, so the guest cannot have
/// changed its disks since.
status stop_vm_stateful(const virtual_machine& c) {
  const auto directory = directory_of(c);
  const auto saved = files_of(c) + saved_state_name;
  // The helper of a killed musterd may have finished the stop, or may have been killed too.
  if (!qemu_of(c))
    return path_exists(saved)
               ? ok()
               : fail(errc::refused, "The instance has stopped, so its memory cannot be saved");
  if (const auto why = storage::read_file(directory + halted_name);
      why && (*why == halted_to_send || *why == halted_to_send_paused))
    MUSTER_TRY(roll_back_sending(directory));
  if (const auto why = storage::read_file(directory + halted_name); why && *why != halted_by_pause)
    return fail(errc::busy, "an interrupted move of the instance is being rolled back; try again");
  const auto* reason = is_halted(directory) ? halted_to_send_paused : halted_to_send;
  flush_guest(c);
  MUSTER_TRY(discard_saved_state(c));
  MUSTER_TRY(storage::write_passing_file(directory + halted_name, reason));
  const auto done = pause_and_save_state(c, saved + ".new");
  if (!done) {
    const auto undone = roll_back_sending(directory);  // if this fails, the monitor tries again
    return undone ? done
                  : fail(done.error().code,
                         done.error().detail +
                             ". Returning the VM to its previous state also failed: " +
                             undone.error().detail);
  }
  MUSTER_TRY(kill_leftover_processes(c));
  if (::rename((saved + ".new").c_str(), saved.c_str()) != 0)
    return errno_failure("create " + saved);
  return storage::sync_directory(files_of(c));
}

status clean_up_vm(const virtual_machine& c) {
  return qemu_of(c) ? ok() : kill_leftover_processes(c);
}

status pause_vm(const virtual_machine& c) {
  const auto directory = directory_of(c);
  if (const auto why = storage::read_file(directory + halted_name); why && *why != halted_by_pause)
    return fail(errc::busy, "an interrupted move of the instance is being rolled back; try again");
  const auto noted = storage::write_passing_file(directory + halted_name, halted_by_pause);
  return noted ? qmp(directory + run_name).execute("stop") : noted;
}

status resume_vm(const virtual_machine& c) {
  thaw(c.data_dir, c.id);  // an interrupted replica sync may have left QEMU frozen
  return cancel_copies_and_resume(directory_of(c));
}

status reconfigure_vm(const virtual_machine& c) {
  const auto directory = directory_of(c) + run_name;
  if (!qemu_of(c)) return ok();
  auto has = load_hardware(directory);
  MUSTER_TRY(has);
  const auto held = hold_volumes(c);
  qmp to(directory);
  // QEMU aborts if a disk is resized while an interrupted sync still uses its bitmap.
  if (path_exists(directory + mirrored_name)) cancel_copies(to);
  const auto fitted = apply_configuration({c, directory, files_of(c), to, has->base}, *has);
  const auto noted = store_hardware(directory, *has);
  return fitted ? noted : fitted;
}

status begin_incoming(const virtual_machine& c) {
  MUSTER_TRY(check_qemu());
  kill_incoming(directory_of(c));
  auto done = run_incoming_qemu(c);
  if (!done) abandon_incoming(c.data_dir, c.id);
  return done;
}

}  // namespace muster::instances::vms

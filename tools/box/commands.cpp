#include "tools/box/commands.hpp"

#include "actors/host/process/fork_server.hpp"
#include "actors/host/process/helper_log.hpp"
#include "actors/host/process/process.hpp"
#include "storage/data_layout.hpp"
#include "storage/disk/disk_room.hpp"
#include "storage/disk/write_all.hpp"
#include "storage/images/image_files.hpp"
#include "storage/instances/file_server_locks.hpp"
#include "storage/instances/trash.hpp"
#include "storage/instances/vm_files.hpp"
#include "storage/sizes/counted_folder.hpp"
#include "tools/box/devices/hooks.hpp"
#include "tools/box/devices/lxc_handle.hpp"
#include "tools/box/files/copy_tree.hpp"
#include "tools/box/files/file_server.hpp"
#include "tools/box/files/pack.hpp"
#include "tools/box/files/restic_command.hpp"
#include "tools/box/files/root.hpp"
#include "tools/box/files/rsync.hpp"
#include "tools/box/files/tar_streams.hpp"
#include "tools/box/guard.hpp"
#include "tools/box/lxc/container_attach.hpp"
#include "tools/box/lxc/container_commands.hpp"
#include "tools/box/oci/registry_commands.hpp"
#include "tools/box/oci/shared_files.hpp"
#include "tools/box/qemu/cpu_probe.hpp"
#include "tools/box/qemu/disk_files.hpp"
#include "tools/box/qemu/disk_parts.hpp"
#include "tools/box/qemu/kvm_probe.hpp"
#include "tools/box/qemu/lifecycle.hpp"
#include "tools/box/qemu/monitor.hpp"
#include "tools/box/qemu/saved_state.hpp"
#include "tools/box/qemu/vm_attach.hpp"
#include "tools/box/qemu/vm_commands.hpp"
#include "tools/box/replicas/btrfs_sync.hpp"
#include "tools/box/replicas/kept_volumes.hpp"
#include "tools/box/replicas/mirrors.hpp"
#include "tools/box/replicas/refreshing.hpp"
#include "tools/box/replicas/replica_copy.hpp"
#include "tools/box/replicas/sync_steps.hpp"

#include <csignal>
#include <fstream>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/stat.h>

namespace muster::instances {

namespace {

int exit_code_of(int code) { return code; }
int exit_code_of(const status& done) {
  if (!done) (void)storage::write_all(STDERR_FILENO, done.error().detail);
  return done ? 0 : 1;
}

std::string directory_of(const container& c) { return container_directory(c.data_dir, c.id); }

/// For an instance that is no longer in the cluster state, the files tell whether it is a VM.
bool is_vm(const container& c) {
  return c.uuid.empty() ? vms::has_run_here(directory_of(c)) : c.is_machine();
}

using instance_work = std::function<status(const container&)>;

status locked(const container& c, const instance_work& work) {
  const auto lock = container_lock::take(directory_of(c));
  return lock ? work(c) : lock.error();
}

using vm_work = std::function<status(const virtual_machine&)>;

status locked_vm(const container& c, const vm_work& work) {
  return locked(c, [&](const container&) { return work(virtual_machine(c)); });
}

status locked_by_kind(const container& c, const vm_work& on_vm, const instance_work& on_container) {
  return is_vm(c) ? locked_vm(c, on_vm) : locked(c, on_container);
}

/// Runs `work` under the instance's lock, provided that the directory holds this instance's files.
status owning(const container& c, const std::function<status(layout)>& work) {
  return locked(c, [&](const container&) -> status {
    const auto who = load_container_identity(directory_of(c));
    const auto is_own = who ? check_container_identity(*who, c) : who.error();
    return is_own ? work(who->how) : is_own;
  });
}

status after_vm_clean_up(const container& c, const instance_work& work) {
  return locked(c, [&](const container&) {
    const auto cleaned = is_vm(c) ? vms::clean_up_before_removal(virtual_machine(c)) : ok();
    return cleaned ? work(c) : cleaned;
  });
}

status remove_files(const container& c) {
  // Without a directory, a dangling link and the logs may still exist.
  if (const auto lock = container_lock::take(directory_of(c)); !lock)
    return lock.error().code == errc::not_found ? move_to_trash(c.data_dir, c.id) : lock.error();
  return after_vm_clean_up(c, remove_instance);
}

status discard_files(const container& c) {
  const auto who = load_container_identity(directory_of(c));
  const bool is_outdated = who && who->generation < c.generation;
  return is_outdated ? after_vm_clean_up(c, discard_outdated_files)
                     : locked(c, discard_outdated_files);
}

status sweep(const box::sweep_trash& r) {
  std::vector<std::string> swept;
  auto outcome = sweep_trash(r.data_dir, r.pool, swept);
  for (const auto& trash : swept)
    if (const auto command = storage::forget_words(trash); !command.empty())
      ignore_error(host::run_program(command, std::chrono::seconds(30)),
                   "btrfs quotas may be disabled");
  return outcome;
}

int probe(const std::string& directory) {
  const auto how = possible_layout(directory);
  if (!how) return exit_code_of(how.error());
  return *how == layout::overlay ? 0 : box::no_overlays;
}

status unpack(const box::unpack_image& r) {
  MUSTER_TRY(storage::check_fingerprint(r.file, r.fingerprint));
  if (::chdir(r.directory.c_str()) != 0) return fail(errc::refused, "cannot enter " + r.directory);
  const storage::write_error_watch disk(".");
  const auto has_room = [](std::uint64_t bytes) { return storage::check_room(".", bytes); };
  MUSTER_TRY(storage::unpack_image(r.file, ::geteuid() == 0, {}, has_room, r.root_at));
  MUSTER_TRY(vms::create_image_rootfs());
  share_files_with(r.related);
  return disk.sync();  // without the sync, a power cut could leave empty files
}

// --- The dispatch table. A command without an entry does not compile.

status handle(const box::start& r) {
  return locked_by_kind(r.target, vms::start_vm, start_container);
}
status handle(const box::stop& r) {
  return locked(r.target,
                [&](const container& c) { return is_vm(c) ? vms::stop_vm(r) : stop_container(r); });
}
status handle(const box::freeze& r) {
  return locked_by_kind(r.target, vms::pause_vm, freeze_container);
}
status handle(const box::unfreeze& r) {
  return locked_by_kind(r.target, vms::resume_vm, unfreeze_container);
}
status handle(const box::apply_devices& r) {
  return locked_by_kind(r.target, vms::reconfigure_vm, apply_container_devices);
}
status handle(const box::clean_up& r) {
  return locked_by_kind(r.target, vms::clean_up_vm, clean_up_container);
}
int handle(const box::exec& r) { return is_vm(r.target) ? vms::run_in_vm(r) : run_in_container(r); }
int handle(const box::console& r) {
  return is_vm(r.target) ? vms::attach_vm_console(r.target) : attach_console(r.target);
}
status handle(const box::serve_files& r) { return instances::serve_files(r.target); }
status handle(const box::remove& r) { return remove_files(r.target); }
status handle(const box::discard_outdated& r) { return discard_files(r.target); }
status handle(const box::create_root& r) {
  return is_vm(r.target)
             ? owning(r.target,
                      [&](layout) { return vms::make_first_tree(virtual_machine(r.target)); })
             : locked(r.target, [](const container& c) { return copy_files(c, report_progress); });
}
status handle(const box::renew_root& r) {
  return owning(r.target, [&](layout) {
    return is_vm(r.target) ? vms::make_first_tree(virtual_machine(r.target))
                           : renew_container_root(r);
  });
}
status handle(const box::copy_root& r) {
  return owning(r.target, [&](layout) {
    return is_vm(r.target) ? vms::copy_vm_tree(r) : copy_container_root(r);
  });
}
status handle(const box::drop_trees& r) {
  return owning(r.target, [&](layout) { return instances::drop_trees(r); });
}
status handle(const box::publish& r) {
  return owning(r.target, [&](layout how) {
    return is_vm(r.target) ? vms::publish_vm(r) : publish_container(r, how);
  });
}
status handle(const box::backup& r) {
  return owning(r.target, [&](layout how) {
    return is_vm(r.target) ? vms::pack_vm_backup(r) : pack_backup(r, how);
  });
}
status handle(const box::unpack_backup& r) {
  return owning(r.target, [&](layout how) {
    return is_vm(r.target) ? vms::extract_vm_backup(r, report_progress)
                           : take_backup(r, how, report_progress);
  });
}
status handle(const box::send_trees& r) {
  return owning(r.target, [&](layout how) {
    const auto ended = end_file_servers(directory_of(r.target));
    return ended ? send_parcel(r, how) : ended;
  });
}
status handle(const box::receive_trees& r) {
  return after_vm_clean_up(r.target, [&](const container& c) { return take_parcel(c, r.how); });
}
status handle(const box::rsync_send& r) {
  return owning(r.target, [&](layout how) { return give_rsync(r, how); });
}
status handle(const box::rsync_seed& r) {
  return owning(r.target, [&](layout how) { return seed_rsync(r, how, report_progress); });
}
status handle(const box::rsync_receive& r) {
  return owning(r.target, [&](layout how) { return take_rsync(r, how); });
}
status handle(const box::rsync_keep& r) {
  const auto sanitize = [&](const std::string& root) {
    return is_vm(r.target) ? vms::sanitize_received_files(root, r.is_last) : ok();
  };
  return owning(r.target, [&](layout) { return keep_rsynced(r, sanitize, report_progress); });
}
status handle(const box::prepare_live_move& r) {
  return owning(r.target, [&](layout) { return vms::prepare_live_move_files(r); });
}
status handle(const box::begin_incoming& r) { return locked_vm(r.target, vms::begin_incoming); }
status handle(const box::stop_stateful& r) { return locked_vm(r.target, vms::stop_vm_stateful); }
status handle(const box::start_stateful& r) { return locked_vm(r.target, vms::start_vm_stateful); }
status handle(const box::check_saved_state& r) {
  const auto saved = vms::checked_saved_hardware(virtual_machine(r.target));
  return saved ? ok() : status(saved.error());
}
status handle(const box::stage_disk_parts& r) { return vms::stage_disk_parts(r); }
status handle(const box::probe_cpu& r) { return vms::print_host_cpu(r.accelerator); }

int handle(const box::container_guard& r) { return fence::keep_guard(r.data_dir); }
status handle(const box::probe_kvm& r) {
  return vms::probe_kvm(vms::default_base_hardware(), r.data_dir);
}
status handle(const box::sweep_trash& r) { return sweep(r); }
status handle(const box::reclaim_trash& r) {
  return instances::reclaim_trash(r.data_dir, r.path, r.bytes);
}
int handle(const box::probe_overlay& r) { return probe(r.directory); }
status handle(const box::check_lxc_config& r) { return check_lxc_lines(r.lines); }

status handle(const box::unpack_image& r) { return unpack(r); }
status handle(const box::skopeo& r) { return run_skopeo(r); }
status handle(const box::umoci& r) { return run_umoci(r); }
status handle(const box::pack_bundle& r) { return instances::pack_bundle(r); }
status handle(const box::restic& r) {
  return run_restic(r, [&]() -> status {
    for (const auto& disk : r.disks) MUSTER_TRY(vms::join_disk_parts(disk));
    return ok();
  });
}

status handle(const box::copy_directory& r) { return copy_tree(r.from, r.to, report_progress); }
status handle(const box::serve_directory& r) { return serve_folder(r.directory); }
status handle(const box::measure& r) { return print_sizes(r.directories); }
status handle(const box::send_directory& r) { return send_folder(r.directory); }
status handle(const box::send_directories& r) { return send_folders(r.above, r.names); }
status handle(const box::receive_directory& r) { return take_folders(r.directory, r.names); }
status handle(const box::pack_directories& r) { return pack_folders(r); }
status handle(const box::unpack_directory& r) {
  return unpack_folder(r.file, r.name, r.to, report_progress);
}
status handle(const box::rsync_send_directory& r) { return give_folder(r); }
status handle(const box::rsync_receive_directory& r) { return take_into_folder(r); }

status handle(const box::begin_sync& r) {
  return instances::begin_sync(r.store, r.directory, r.is_running, r.manifest);
}
status handle(const box::send_sync& r) { return instances::send_sync(r); }
status handle(const box::receive_sync& r) {
  return instances::receive_sync(r.store, r.received_ms);
}
status handle(const box::open_sync& r) {
  return instances::open_sync(r.store, r.directory, r.number);
}
status handle(const box::drop_parts& r) { return instances::drop_parts(r); }
status handle(const box::copy_replica& r) {
  return instances::copy_replica(r.store, r.to, report_progress);
}
status handle(const box::end_file_sessions& r) { return instances::end_file_sessions(r.directory); }
status handle(const box::send_changes& r) {
  return instances::send_changes(r.store, r.directory, r.list, r.is_at_rest, r.manifest);
}
status handle(const box::receive_changes& r) {
  return instances::receive_changes(r.store, r.received_ms);
}
status handle(const box::list_mirror& r) { return instances::list_mirror(r.store, r.directory); }
status handle(const box::seed_snapshots& r) { return instances::seed_snapshots(r.store, r.seeds); }
status handle(const box::print_unlisted& r) { return instances::print_unlisted(r.list, r.parts); }
status handle(const box::extend_list& r) { return instances::extend_list(r.list, r.answer); }
status handle(const box::open_mirror& r) {
  return instances::open_mirror(r.store, r.directory, r.number);
}
status handle(const box::promote_mirror& r) {
  return instances::promote_mirror(r.directory, report_progress);
}
status handle(const box::promote_volumes& r) {
  return promote_mirrored_volumes(r.store, r.directory);
}
status handle(const box::detach_volumes& r) { return instances::detach_volumes(r.store, r.ids); }
status handle(const box::promote_kept_volume& r) {
  return instances::promote_kept_volume(r.store, r.data_dir);
}
status handle(const box::offer_trees& r) { return instances::offer_trees(r.directory, r.trees); }
status handle(const box::send_tree_changes& r) {
  return instances::send_tree_changes(r.directory, r.list, r.trees);
}
status handle(const box::receive_tree_changes& r) {
  return instances::receive_tree_changes(r.directory);
}

/// Undoes the settings of musterd that instances must not inherit.
void reset_process_settings() {
  constexpr rlim_t usual_descriptors = 1024;
  if (rlimit limit{}; ::getrlimit(RLIMIT_NOFILE, &limit) == 0) {
    limit.rlim_cur = std::min(limit.rlim_cur, usual_descriptors);
    (void)::setrlimit(RLIMIT_NOFILE, &limit);
  }
  std::ofstream("/proc/self/oom_score_adj") << 0;
  ::umask(022);
  if (::geteuid() != 0 && !std::getenv("HOME")) ::setenv("HOME", "/tmp", 1);  // for liblxc's locks
}

int (*request_handler)(const box::request&) = nullptr;

int run_command(int argc, char** argv) {
  const std::string_view name = argc > 1 ? argv[1] : "";
  reset_process_settings();
  if (name == hook_verb) return exit_code_of(run_hook({argv + 2, argv + argc}));
  if (name == vms::monitor_word) return vms::run_monitor({argv + 2, argv + argc});
  if (argv[argc - 1] == host::helper_debug_flag) host::log_to_standard_error();
  const auto message = host::take_message();
  const auto request = message ? box::decode(*message) : message.error();
  return request ? request_handler(*request) : exit_code_of(request.error());
}

}  // namespace

}  // namespace muster::instances

namespace muster::box {

int execute(const request& what) {
  return std::visit([](const auto& r) { return instances::exit_code_of(instances::handle(r)); },
                    what);
}

int main(int argc, char** argv, int (*handle)(const request&)) {
  instances::request_handler = handle;
  (void)std::signal(SIGCHLD, SIG_DFL);  // an inherited SIG_IGN would discard exit codes
  ::prctl(PR_SET_NAME, "muster-box");   // musterd starts the program by a descriptor's number
  ::unsetenv("LD_BIND_NOW");            // musterd sets it for this program only
  if (argc > 1 && std::string_view(argv[1]) == host::fork_server_word)
    return host::serve_forks(host::message_fd, argc, argv, instances::run_command);
  return instances::run_command(argc, argv);
}

}  // namespace muster::box

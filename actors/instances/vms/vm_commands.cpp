#include "actors/instances/vms/vm_commands.hpp"

#include "actors/instances/lxc/lxc_config.hpp"
#include "actors/instances/trees/copy_tree.hpp"
#include "actors/instances/vms/agent_calls.hpp"
#include "actors/instances/vms/cdroms.hpp"
#include "actors/instances/vms/disk_copies.hpp"
#include "actors/instances/vms/disk_files.hpp"
#include "actors/instances/vms/hardware_file.hpp"
#include "actors/instances/vms/kvm_probe.hpp"
#include "actors/instances/vms/lifecycle.hpp"
#include "actors/instances/vms/vm_files.hpp"
#include "storage/disk/write_all.hpp"
#include "storage/identity.hpp"
#include "storage/sizes/counted_folder.hpp"

#include <csignal>
#include <filesystem>
#include <sys/stat.h>

namespace muster::instances::vms {

namespace {

/// Reports progress to the waiting process.
void report_vm_progress() {
  (void)::signal(SIGPIPE, SIG_IGN);
  (void)storage::write_all(STDOUT_FILENO, ".");
}

/// Creates the VM's files from its image. A VM without an image gets an empty disk.
status make_first_tree(const helper_wish& w) {
  const auto& c = w.what;
  const auto image = unpacked_directory(c.data_dir, pool_of(c.data_dir, c.id), c.image) + "/rootfs";
  const auto bytes = root_bytes_of(c.drives);
  std::error_code none;
  const auto has = std::filesystem::file_size(image + root_name, none);
  const bool is_set = std::any_of(c.drives.begin(), c.drives.end(),
                                  [](const auto& d) { return d.second.contains("size"); });
  if (!none && is_set && has > bytes)
    return fail(errc::bad_request, "the disk of the image has " + std::to_string(has >> 20) +
                                       " MiB: set the root disk to at least that size");
  auto made = c.tree.empty() ? copy_files(c, report_vm_progress)
                             : begin_tree(c, layout::copy, report_vm_progress);
  if (made && c.image == no_image && !path_exists(files_of(c) + root_name))
    made = storage::write_file_durably(files_of(c) + root_name, "");
  return made ? grow_root(files_of(c), bytes) : made;
}

/// Copies a VM's files. The option `from` names the source subdirectory, and defaults to the VM's
/// current files. The option `to` names the destination; if it is empty, only volumes are copied.
/// `w.command` lists the volumes to copy at the same point in time, as pairs of a volume's
/// directory and the copy's `files` directory.
status copy_vm_tree(const helper_wish& w) {
  auto c = w.what;
  const auto directory = container_directory(c.data_dir, c.id);
  const auto above = w.option("into").empty() ? directory : w.option("into");
  const auto to = w.option("to").empty() ? "" : above + "/" + w.option("to");
  if (path_exists(to)) return fail(errc::refused, to + " already exists");
  std::error_code failed;
  std::filesystem::create_directory(std::filesystem::path(to).parent_path(), failed);
  volume_copies volumes;
  for (std::size_t i = 0; i + 1 < w.command.size(); i += 2)
    volumes.emplace_back(w.command[i], w.command[i + 1]);
  if (w.option("from").empty() && qemu_of(c))
    return copy_running_disks(c, to, volumes, report_vm_progress);
  if (auto copied = copy_idle_volumes(volumes, report_vm_progress); !copied || to.empty())
    return copied;
  if (!w.option("from").empty()) c.tree = w.option("from");
  if (storage::make_like(directory + "/" + tree_name(c, layout::copy), to)) return ok();
  const auto files = begin_files(to);
  return files ? copy_tree(files_of(c), *files, report_vm_progress) : files.error();
}

/// Prepares the files that are sent before a live move: the VM's directory with an empty disk, the
/// hardware description and the CD-ROMs.
status prepare_live_move_files(const helper_wish& w) {
  const auto directory = container_directory(w.what.data_dir, w.what.id);
  auto has = load_hardware(directory + run_name);
  const auto files =
      has ? create_vm_tree(directory + "/" + w.option("to"), files_of(w.what)) : has.error();
  if (!files) return files.error();
  const auto ahead = *files + precopy_directory_name;
  std::error_code failed;
  if (::mkdir(ahead.c_str(), 0700) != 0) return errno_failure("create " + ahead);
  for (const auto& [name, one] : has->devices)
    if (name.starts_with('/') && !failed)
      std::filesystem::copy_file(cdrom_path(directory + run_name, name), cdrom_path(ahead, name),
                                 failed);
  if (failed) return fail(errc::refused, "cannot populate " + ahead + ": " + failed.message());
  auto done = mark_read_only_disks(w.what, *has);
  if (done) done = storage::write_passing_file(ahead + moved_volumes_name, w.option("volumes"));
  return done ? store_hardware(ahead, *has) : done;
}

status publish_vm(const helper_wish& w) {
  if (w.option("kept") != "true" && qemu_of(w.what))
    return fail(errc::refused, "Cannot export a running instance as an image");
  return pack_vm_image(w);
}

status unpack_vm(const helper_wish& w) { return extract_vm_backup(w, report_vm_progress); }

template <status (*Verb)(const helper_wish&)>
status check_command_owns_files(const helper_wish& w) {
  const auto own = check_own_files(w.what);
  return own ? Verb(w) : own;
}

/// Cleans up a VM before its files are discarded by the helper command that containers and VMs
/// share.
status clean_up_before_removal(const helper_wish& w) {
  if (is_of_another(w.what)) return ok();
  if (qemu_of(w.what)) return fail(errc::refused, "The instance is running");
  kill_incoming(container_directory(w.what.data_dir, w.what.id));
  return clean_up_vm(w);
}

int print_kvm_status(const std::string& data_dir) {
  const auto works = probe_kvm(default_base_hardware(), data_dir);
  if (!works) (void)storage::write_all(STDERR_FILENO, works.error().detail);
  return works ? 0 : 1;
}

}  // namespace

std::optional<int> run_vm_command(const std::string& command, const helper_wish& w, locker locked) {
  if (command == "try-kvm") return print_kvm_status(w.what.data_dir);
  const auto directory = container_directory(w.what.data_dir, w.what.id);
  // For an instance that is no longer in the cluster state, the files tell whether it is a VM.
  if (w.what.uuid.empty() ? !has_run_here(directory) : !w.what.is_machine) return std::nullopt;
  if (command == "exec") return run_in_vm(w);
  if (command == "console") return attach_vm_console(w);
  const auto who = load_container_identity(directory);
  const bool is_left = command == "leave" && who && who->generation < w.what.generation;
  if ((command == "remove" || command == "take" || is_left) && path_exists(directory)) {
    const int code = locked(clean_up_before_removal, w);
    return code == 0 ? std::nullopt : std::optional(code);
  }
  const std::map<std::string, status (*)(const helper_wish&)> commands{
      {"start", start_vm},
      {"stop", stop_vm},
      {"tidy", clean_up_vm},
      {"freeze", pause_vm},
      {"unfreeze", resume_vm},
      {"fit", reconfigure_vm},
      {"copy", check_command_owns_files<make_first_tree>},
      {"renew", check_command_owns_files<make_first_tree>},
      {"keep", check_command_owns_files<copy_vm_tree>},
      {"keep-ahead", check_command_owns_files<prepare_live_move_files>},
      {"incoming", begin_incoming},
      {"publish", check_command_owns_files<publish_vm>},
      {"backup", check_command_owns_files<pack_vm_backup>},
      {"unpack-backup", check_command_owns_files<unpack_vm>}};
  const auto at = commands.find(command);
  return at == commands.end() ? std::nullopt : std::optional(locked(at->second, w));
}

}  // namespace muster::instances::vms

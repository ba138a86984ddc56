#include "actors/instances/machines/machine_verbs.hpp"

#include "actors/instances/lxc/lxc_config.hpp"
#include "actors/instances/machines/agent_calls.hpp"
#include "actors/instances/machines/cdroms.hpp"
#include "actors/instances/machines/disk_copies.hpp"
#include "actors/instances/machines/disk_files.hpp"
#include "actors/instances/machines/hardware_file.hpp"
#include "actors/instances/machines/kvm_trial.hpp"
#include "actors/instances/machines/life.hpp"
#include "actors/instances/machines/machine_files.hpp"
#include "actors/instances/trees/copy_tree.hpp"
#include "storage/disk/write_all.hpp"
#include "storage/identity.hpp"
#include "storage/sizes/counted_folder.hpp"

#include <csignal>
#include <filesystem>
#include <sys/stat.h>

namespace muster::instances::machines {

namespace {

/// Reports progress to the waiting process.
void tell_progress() {
  (void)::signal(SIGPIPE, SIG_IGN);
  (void)storage::write_all(STDOUT_FILENO, ".");
}

/// Creates the VM's tree from its image. A VM without an image gets an empty disk.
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
  auto made =
      c.tree.empty() ? copy_files(c, tell_progress) : begin_tree(c, layout::copy, tell_progress);
  if (made && c.image == no_image && !is_there(files_of(c) + root_name))
    made = storage::write_file_durably(files_of(c) + root_name, "");
  return made ? grow_root(files_of(c), bytes) : made;
}

/// Copies the tree `from`, or its own, to `to` unless that is empty. The command lists volumes to
/// copy at the same point in time: pairs of a volume's directory and the copy's `files` directory.
status keep_tree(const helper_wish& w) {
  auto c = w.what;
  const auto directory = container_directory(c.data_dir, c.id);
  const auto above = w.option("into").empty() ? directory : w.option("into");
  const auto to = w.option("to").empty() ? "" : above + "/" + w.option("to");
  if (is_there(to)) return fail(errc::refused, to + " already exists");
  std::error_code failed;
  std::filesystem::create_directory(std::filesystem::path(to).parent_path(), failed);
  volume_copies volumes;
  for (std::size_t i = 0; i + 1 < w.command.size(); i += 2)
    volumes.emplace_back(w.command[i], w.command[i + 1]);
  if (w.option("from").empty() && qemu_of(c))
    return copy_running_disks(c, to, volumes, tell_progress);
  if (auto copied = copy_idle_volumes(volumes, tell_progress); !copied || to.empty()) return copied;
  if (!w.option("from").empty()) c.tree = w.option("from");
  if (storage::make_like(directory + "/" + tree_name(c, layout::copy), to)) return ok();
  const auto files = begin_files(to);
  return files ? copy_tree(files_of(c), *files, tell_progress) : files.error();
}

/// Prepares what is sent ahead of a live move: the tree with an empty disk, the hardware and the
/// CD-ROMs.
status keep_ahead(const helper_wish& w) {
  const auto directory = container_directory(w.what.data_dir, w.what.id);
  auto has = load_hardware(directory + run_name);
  const auto files =
      has ? begin_machine_tree(directory + "/" + w.option("to"), files_of(w.what)) : has.error();
  if (!files) return files.error();
  const auto ahead = *files + ahead_name;
  std::error_code failed;
  if (::mkdir(ahead.c_str(), 0700) != 0) return cannot("create " + ahead);
  for (const auto& [name, one] : has->parts)
    if (name.starts_with('/') && !failed)
      std::filesystem::copy_file(cdrom_in(directory + run_name, name), cdrom_in(ahead, name),
                                 failed);
  if (failed) return fail(errc::refused, "cannot populate " + ahead + ": " + failed.message());
  auto done = mark_read_only_disks(w.what, *has);
  if (done) done = storage::write_passing_file(ahead + moved_volumes_name, w.option("volumes"));
  return done ? store_hardware(ahead, *has) : done;
}

status publish_machine(const helper_wish& w) {
  if (w.option("kept") != "true" && qemu_of(w.what))
    return fail(errc::refused, "Cannot export a running instance as an image");
  return pack_machine_image(w);
}

status unpack_machine(const helper_wish& w) { return take_machine_backup(w, tell_progress); }

template <status (*Verb)(const helper_wish&)>
status of_own(const helper_wish& w) {
  const auto own = check_own_files(w.what);
  return own ? Verb(w) : own;
}

/// Cleans up a VM before the container command discards its files.
status end_before_removal(const helper_wish& w) {
  if (is_of_another(w.what)) return ok();
  if (qemu_of(w.what)) return fail(errc::refused, "The instance is running");
  end_incoming(container_directory(w.what.data_dir, w.what.id));
  return tidy_machine(w);
}

int tell_of_kvm(const std::string& data_dir) {
  const auto works = try_kvm(default_board(), data_dir);
  if (!works) (void)storage::write_all(STDERR_FILENO, works.error().detail);
  return works ? 0 : 1;
}

}  // namespace

std::optional<int> run_verb(const std::string& verb, const helper_wish& w, locker locked) {
  if (verb == "try-kvm") return tell_of_kvm(w.what.data_dir);
  const auto directory = container_directory(w.what.data_dir, w.what.id);
  // A VM that no longer has a record is recognized by its files.
  if (w.what.uuid.empty() ? !has_run_here(directory) : !w.what.is_machine) return std::nullopt;
  if (verb == "exec") return run_in_machine(w);
  if (verb == "console") return be_machine_console(w);
  const auto who = load_container_identity(directory);
  const bool is_left = verb == "leave" && who && who->generation < w.what.generation;
  if ((verb == "remove" || verb == "take" || is_left) && is_there(directory)) {
    const int code = locked(end_before_removal, w);
    return code == 0 ? std::nullopt : std::optional(code);
  }
  const std::map<std::string, status (*)(const helper_wish&)> verbs{
      {"start", start_machine},
      {"stop", stop_machine},
      {"tidy", tidy_machine},
      {"freeze", pause_machine},
      {"unfreeze", resume_machine},
      {"fit", fit_machine},
      {"copy", of_own<make_first_tree>},
      {"renew", of_own<make_first_tree>},
      {"keep", of_own<keep_tree>},
      {"keep-ahead", of_own<keep_ahead>},
      {"incoming", begin_incoming},
      {"publish", of_own<publish_machine>},
      {"backup", of_own<pack_machine_backup>},
      {"unpack-backup", of_own<unpack_machine>}};
  const auto at = verbs.find(verb);
  return at == verbs.end() ? std::nullopt : std::optional(locked(at->second, w));
}

}  // namespace muster::instances::machines

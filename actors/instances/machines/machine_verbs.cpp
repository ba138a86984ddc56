#include "actors/instances/machines/machine_verbs.hpp"

#include "actors/instances/lxc/lxc_config.hpp"
#include "actors/instances/machines/agent_calls.hpp"
#include "actors/instances/machines/cdroms.hpp"
#include "actors/instances/machines/copying.hpp"
#include "actors/instances/machines/disk_files.hpp"
#include "actors/instances/machines/hardware_file.hpp"
#include "actors/instances/machines/life.hpp"
#include "actors/instances/machines/machine_files.hpp"
#include "actors/instances/machines/qemu.hpp"
#include "actors/instances/trees/copy_tree.hpp"
#include "storage/disk/disk_room.hpp"
#include "storage/disk/write_all.hpp"
#include "storage/identity.hpp"
#include "storage/sizes/counted_folder.hpp"

#include <csignal>
#include <fcntl.h>
#include <filesystem>
#include <linux/fs.h>
#include <sys/ioctl.h>
#include <sys/stat.h>

namespace muster::instances::machines {

namespace {

/// Whoever waits knows that it gets on.
void tell_progress() {
  (void)::signal(SIGPIPE, SIG_IGN);
  (void)storage::write_all(STDOUT_FILENO, ".");
}

/// An empty disk of that size in a new tree. Gives where its files lie.
result<std::string> begin_machine_tree(const std::string& tree, const std::string& like) {
  auto files = begin_files(tree);
  if (!files) return files;
  std::error_code failed;
  const auto size = std::filesystem::file_size(like + root_name, failed);
  if (failed || ::mkdir(files->c_str(), 0700) != 0) return cannot("copy " + like);
  auto made = storage::write_file_durably(*files + root_name, "");
  if (made) made = grow_root(*files, size);
  if (made) made = copy_beside_disk(like, *files);
  return made ? files : made.error();
}

/// A tree of its image; one without an image has an empty disk.
status make_first_tree(const helper_wish& w) {
  const auto& c = w.what;
  const auto image = unpacked_directory(c.data_dir, pool_of(c.data_dir, c.id), c.image) + "/rootfs";
  const auto bytes = root_bytes_of(c.drives);
  std::error_code none;
  const auto has = std::filesystem::file_size(image + root_name, none);
  const bool is_set = std::any_of(c.drives.begin(), c.drives.end(),
                                  [](const auto& d) { return d.second.contains("size"); });
  if (!none && is_set && has > bytes)
    return fail(errc::bad_request, "the disk of its image has " + std::to_string(has >> 20) +
                                       " MiB: give its root disk at least that size");
  auto made =
      c.tree.empty() ? copy_files(c, tell_progress) : begin_tree(c, layout::copy, tell_progress);
  if (made && c.image == no_image && !is_there(files_of(c) + root_name))
    made = storage::write_file_durably(files_of(c) + root_name, "");
  return made ? grow_root(files_of(c), bytes) : made;
}

/// Where the file system shares no blocks, QEMU copies the disk while the guest goes on.
status mirror_disk(const container& c, int copy, const std::string& folder) {
  const auto run = container_directory(c.data_dir, c.id) + run_name;
  qmp to(run);
  drop_copies(to);
  auto done = storage::write_passing_file(run + mirrored_name, "");
  if (done) done = to.add_file(copy_node, copy);
  if (done)
    done = begin_mirror(to, [&] {
      tell_progress();
      return storage::check_room(folder, 0);
    });
  if (done) {
    const storage::descriptor frozen(
        is_halted(container_directory(c.data_dir, c.id)) ? -1 : freeze_guest(c));
    done = end_mirror(to);
  }
  if (!done) drop_copies(to);
  ::unlink((run + mirrored_name).c_str());
  return done;
}

status keep_running(const container& c, const std::string& to) {
  const auto directory = container_directory(c.data_dir, c.id);
  const auto own = directory + "/" + tree_name(c, layout::copy);
  const auto freeze = [&] {
    return storage::descriptor(is_halted(directory) ? -1 : freeze_guest(c));
  };
  if (storage::is_counted(own))
    if (const auto frozen = freeze(); storage::make_like(own, to)) return ok();
  const auto files = begin_machine_tree(to, files_of(c));
  if (!files) return files.error();
  const storage::descriptor from(::open((files_of(c) + root_name).c_str(), O_RDONLY | O_CLOEXEC));
  const storage::descriptor copy(::open((*files + root_name).c_str(), O_RDWR | O_CLOEXEC));
  const auto shares = [&] {
    const file_clone_range first{from.fd, 0, 4096, 0};
    if (::ioctl(copy.fd, FICLONERANGE, &first) != 0) return false;
    const auto frozen = freeze();
    return ::ioctl(copy.fd, FICLONE, from.fd) == 0;
  };
  if (auto copied = shares() ? ok() : mirror_disk(c, copy.fd, *files); !copied) return copied;
  if (::fsync(copy.fd) != 0) return cannot("write " + *files + root_name);
  return storage::sync_directory(std::filesystem::path(to).parent_path());
}

status keep_tree(const helper_wish& w) {
  auto c = w.what;
  const auto directory = container_directory(c.data_dir, c.id);
  const auto to = (w.option("into").empty() ? directory : w.option("into")) + "/" + w.option("to");
  if (is_there(to)) return fail(errc::refused, to + " is there already");
  std::error_code failed;
  std::filesystem::create_directory(std::filesystem::path(to).parent_path(), failed);
  if (w.option("from").empty() && qemu_of(c)) return keep_running(c, to);
  if (!w.option("from").empty()) c.tree = w.option("from");
  if (storage::make_like(directory + "/" + tree_name(c, layout::copy), to)) return ok();
  const auto files = begin_files(to);
  return files ? copy_tree(files_of(c), *files, tell_progress) : files.error();
}

/// What goes ahead of a live move: its tree with an empty disk, its hardware and its CD-ROMs.
status keep_ahead(const helper_wish& w) {
  const auto directory = container_directory(w.what.data_dir, w.what.id);
  const auto has = load_hardware(directory + run_name);
  const auto files =
      has ? begin_machine_tree(directory + "/" + w.option("to"), files_of(w.what)) : has.error();
  if (!files) return files.error();
  const auto ahead = *files + ahead_name;
  std::error_code failed;
  if (::mkdir(ahead.c_str(), 0700) != 0) return cannot("make " + ahead);
  for (const auto& [name, one] : has->parts)
    if (name.starts_with('/') && !failed)
      std::filesystem::copy_file(cdrom_in(directory + run_name, name), cdrom_in(ahead, name),
                                 failed);
  return failed ? fail(errc::refused, "cannot fill " + ahead + ": " + failed.message())
                : store_hardware(ahead, *has);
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

/// Before the verb of containers throws its files away.
status end_before_removal(const helper_wish& w) {
  if (is_of_another(w.what)) return ok();
  if (qemu_of(w.what)) return fail(errc::refused, "The instance is running");
  end_incoming(container_directory(w.what.data_dir, w.what.id));
  return tidy_machine(w);
}

int tell_of_kvm() {
  const auto works = try_kvm();
  if (!works) (void)storage::write_all(STDERR_FILENO, works.error().detail);
  return works ? 0 : 1;
}

}  // namespace

std::optional<int> run_verb(const std::string& verb, const helper_wish& w, locker locked) {
  if (verb == "try-kvm") return tell_of_kvm();
  const auto directory = container_directory(w.what.data_dir, w.what.id);
  // What has no record any more is known by its files.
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

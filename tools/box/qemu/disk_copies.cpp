#include "tools/box/qemu/disk_copies.hpp"

#include "actors/host/qemu/agent_calls.hpp"
#include "actors/host/qemu/hardware_file.hpp"
#include "actors/host/qemu/qemu_migration.hpp"
#include "storage/data_layout.hpp"
#include "storage/disk/disk_room.hpp"
#include "storage/identity.hpp"
#include "storage/instances/vm_files.hpp"
#include "storage/sizes/counted_folder.hpp"
#include "storage/subvolumes/readonly_snapshot.hpp"
#include "tools/box/files/copy_tree.hpp"
#include "tools/box/qemu/hotplug.hpp"
#include "tools/box/qemu/saved_state.hpp"

#include <deque>
#include <fcntl.h>
#include <filesystem>
#include <fstream>
#include <linux/fs.h>
#include <sys/ioctl.h>
#include <sys/stat.h>

namespace muster::instances::vms {

namespace {

/// A disk file and its copy.
struct disk_copy {
  disk_copy(std::string of_node, const std::string& source, const std::string& target)
      : node(std::move(of_node)),
        path(target),
        from(::open(source.c_str(), O_RDONLY | O_NOFOLLOW | O_CLOEXEC)),
        to(::open(target.c_str(), O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600)) {}
  [[nodiscard]] std::string directory() const { return std::filesystem::path(path).parent_path(); }

  std::string node;
  std::string path;
  storage::descriptor from;
  storage::descriptor to;
  bool is_cloned = false;  ///< true if the copy is a reflink; otherwise QEMU mirrors the disk
};

class running_copy {
public:
  running_copy(const virtual_machine& c, bool with_memory, const progress_callback& report)
      : c_(c),
        with_memory_(with_memory),
        report_(report),
        directory_(container_directory(c.data_dir, c.id)) {}

  status add_root(const std::string& to, bool may_snapshot) {
    tree_ = to;
    if (may_snapshot && storage::inspect_subvolume(own_tree())) {
      subvolume_ = to;
      return ok();
    }
    const auto files = create_vm_tree(to, files_of(c_));
    return files ? add_disk(root_node, files_of(c_) + root_name, *files + root_name)
                 : files.error();
  }

  status add_disk(const std::string& node, const std::string& from, const std::string& to) {
    constexpr std::uint64_t first_block = 4096;
    auto& one = disks_.emplace_back(node, from, to);
    if (one.from.fd < 0 || one.to.fd < 0) return errno_failure("copy " + from + " to " + to);
    // A volume's file may have grown since QEMU opened it, and a mirror needs equal sizes.
    const auto size = node_bytes(qemu_, node);
    MUSTER_TRY(size);
    if (::ftruncate(one.to.fd, static_cast<off_t>(*size)) != 0)
      return errno_failure("resize " + to);
    const file_clone_range first{one.from.fd, 0, first_block, 0};
    one.is_cloned = ::ioctl(one.to.fd, FICLONERANGE, &first) == 0;
    if (!one.is_cloned) mirrored_.push_back(node);
    return ok();
  }

  status run() {
    if (disks_.empty() && subvolume_.empty()) return ok();
    const auto copied = copy_disks_at_one_instant();
    if (!copied && !mirrored_.empty()) cancel_copies(qemu_);
    ::unlink((directory_ + run_name + mirrored_name).c_str());
    MUSTER_TRY(copied);
    for (const auto& one : disks_) {
      if (::ftruncate(one.to.fd, ::lseek(one.from.fd, 0, SEEK_END)) != 0 || ::fsync(one.to.fd) != 0)
        return errno_failure("write " + one.path);
      MUSTER_TRY(storage::sync_directory(one.directory()));
    }
    return ok();
  }

private:
  [[nodiscard]] std::string own_tree() const {
    return directory_ + "/" + tree_name(c_, layout::copy);
  }

  status start_mirrors() {
    cancel_copies(qemu_);
    auto done = storage::write_passing_file(directory_ + run_name + mirrored_name, "");
    for (const auto& one : disks_)
      if (done && !one.is_cloned) done = qemu_.add_file(copy_node_of(one.node), one.to.fd);
    MUSTER_TRY(done);
    return begin_mirrors(qemu_, mirrored_, [this]() -> status {
      report_();
      for (const auto& one : disks_) MUSTER_TRY(storage::check_room(one.directory(), 0));
      return ok();
    });
  }

  status finish_copies() {
    if (const auto cloned = subvolume_.empty() ? ok() : storage::try_clone(own_tree(), subvolume_);
        !cloned || !*cloned)
      return cloned ? *cloned : fail(errc::conflict, "no snapshot can be created as " + subvolume_);
    for (const auto& one : disks_)
      if (one.is_cloned && ::ioctl(one.to.fd, FICLONE, one.from.fd) != 0)
        return errno_failure("write " + one.path);
    auto done = end_mirrors(qemu_, mirrored_);
    // The UEFI variables and the TPM's state may have changed while the disk was copied.
    if (done && subvolume_.empty() && !tree_.empty())
      done = copy_auxiliary_files(files_of(c_), files_in(tree_));
    return done && with_memory_ ? save_state(c_, qemu_, files_in(tree_) + saved_state_name) : done;
  }

  /// Finishes the copies. With several disks, the guest is paused meanwhile, because a file system
  /// freeze does not cover disks that the guest uses without a file system. If this process dies,
  /// the VM's monitor resumes the guest.
  status finish_while_paused() {
    const auto state = qemu_.query_status("query-status");
    MUSTER_TRY(state);
    // QEMU reopens the disks after a migration only when the guest resumes.
    if (with_memory_ && *state != "running")
      return fail(errc::refused, "The instance is paused: resume it before a stateful snapshot");
    if (*state != "running" || (!with_memory_ && disks_.size() + (subvolume_.empty() ? 0 : 1) == 1))
      return finish_copies();
    const auto finished = pause_and_finish_copies();
    const auto resumed = qemu_.execute("cont");
    if (resumed) ::unlink((directory_ + halted_name).c_str());
    return finished ? resumed : finished;
  }

  status pause_and_finish_copies() {
    MUSTER_TRY(storage::write_passing_file(directory_ + halted_name, halted_to_send));
    MUSTER_TRY(qemu_.execute("stop"));
    return finish_copies();
  }

  status copy_disks_at_one_instant() {
    if (!mirrored_.empty()) MUSTER_TRY(start_mirrors());
    if (!with_memory_) return while_guest_is_frozen(c_, [this] { return finish_while_paused(); });
    // A guest that was frozen in its saved memory would stay frozen after a restore.
    flush_guest(c_);
    return finish_while_paused();
  }

  const virtual_machine& c_;
  const bool with_memory_;
  const progress_callback& report_;
  const std::string directory_;
  qmp qemu_{directory_ + run_name};
  std::string subvolume_;  ///< the root disk's copy, if it is a btrfs snapshot
  std::string tree_;       ///< the copy of the VM's own files; empty if only volumes are copied
  std::deque<disk_copy> disks_;
  std::vector<std::string> mirrored_;
};

}  // namespace

result<std::string> create_vm_tree(const std::string& tree, const std::string& like) {
  auto files = begin_files(tree);
  MUSTER_TRY(files);
  std::error_code failed;
  const auto size = std::filesystem::file_size(like + root_name, failed);
  if (failed || ::mkdir(files->c_str(), 0700) != 0) return errno_failure("copy " + like);
  MUSTER_TRY(storage::write_file_durably(*files + root_name, ""));
  MUSTER_TRY(grow_root(*files, size));
  MUSTER_TRY(copy_auxiliary_files(like, *files));
  return files;
}

status copy_idle_volumes(const box::name_pairs& volumes, const progress_callback& report) {
  for (const auto& [from, to] : volumes) {
    ::rmdir(to.c_str());  // a new volume has an empty directory
    MUSTER_TRY(copy_tree(from + "/files", to, report));
  }
  return ok();
}

status copy_running_disks(const virtual_machine& c, const std::string& to,
                          const box::name_pairs& volumes, bool with_memory,
                          const progress_callback& report) {
  const auto has = load_hardware(container_directory(c.data_dir, c.id) + run_name);
  MUSTER_TRY(has);
  box::name_pairs idle;
  box::name_pairs written;
  for (const auto& one : volumes)
    (writing_node(*has, one.first).empty() ? idle : written).push_back(one);
  const auto attempt = [&](bool may_snapshot) -> status {
    running_copy copy(c, with_memory, report);
    if (!to.empty()) MUSTER_TRY(copy.add_root(to, may_snapshot));
    for (const auto& [from, files] : written) {
      ::mkdir(files.c_str(), 0711);
      MUSTER_TRY(copy.add_disk(writing_node(*has, from), from + "/files/disk", files + "/disk"));
    }
    return copy.run();
  };
  MUSTER_TRY(copy_idle_volumes(idle, report));
  auto done = attempt(true);
  // The btrfs snapshot fails if the target is on another file system. Copy the disk instead.
  if (!done && done.error().code == errc::conflict) done = attempt(false);
  if (!done || to.empty()) return done;
  return storage::sync_directory(std::filesystem::path(to).parent_path());
}

status while_guest_is_frozen(const virtual_machine& c, const std::function<status()>& work) {
  const auto directory = container_directory(c.data_dir, c.id);
  const auto frozen =
      is_halted(directory) ? fail(errc::busy, "the instance is paused") : freeze_guest(c);
  const storage::descriptor line(frozen ? *frozen : -1);
  MUSTER_TRY(work());
  const auto held = frozen ? check_still_frozen(line.fd) : status(frozen.error());
  if (!held)
    std::ofstream(directory + run_name + "/qemu.log", std::ios::app)
        << "A copy was made without freezing the file systems: " << held.error().detail << "\n";
  const bool is_fault = !held && held.error().code == errc::timed_out;
  return store_copy_outcome(directory, {held.ok(), is_fault, held ? "" : held.error().detail});
}

std::string writing_node(const hardware& has, const std::string& volume) {
  for (const auto& [name, one] : has.devices)
    if (value_in(one.attributes, "volume") == volume && !one.is_read_only() &&
        one.slot != absent_slot)
      return backend_id_of(name, one);
  return {};
}

}  // namespace muster::instances::vms

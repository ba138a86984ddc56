#include "actors/host/qemu/nbd_disks.hpp"

#include "actors/host/process/process.hpp"
#include "actors/host/qemu/qemu_migration.hpp"
#include "actors/host/qemu/user_bitmaps.hpp"
#include "storage/disk/disk_room.hpp"
#include "storage/identity.hpp"
#include "storage/instances/container_files.hpp"
#include "storage/instances/vm_files.hpp"

#include <algorithm>
#include <fcntl.h>
#include <filesystem>
#include <linux/fs.h>
#include <sys/file.h>
#include <sys/ioctl.h>
#include <sys/stat.h>

namespace muster::instances::vms {

namespace {

std::string directory_with(const nbd_disk& disk) {
  return std::filesystem::path(disk.path).parent_path();
}

int unnamed_file_beside(const nbd_disk& disk) {
  return ::open(directory_with(disk).c_str(), O_RDWR | O_TMPFILE | O_CLOEXEC, 0600);
}

bool supports_reflinks(const nbd_disk& disk) {
  const file_clone_range first{disk.original.fd, 0, 4096, 0};
  return ::ioctl(disk.copy.fd, FICLONERANGE, &first) == 0;
}

/// If this process dies, the VM's monitor resumes the guest.
status clone_while_paused(qmp& qemu, const std::string& directory, const nbd_disks& disks) {
  const bool pauses = !is_halted(directory);
  auto done = pauses ? storage::write_passing_file(directory + halted_name, halted_to_send) : ok();
  if (done && pauses) done = qemu.execute("stop");
  for (const auto& disk : disks)
    if (done && ::ioctl(disk.copy.fd, FICLONE, disk.original.fd) != 0)
      done = errno_failure("copy " + disk.path);
  if (pauses && qemu.execute("cont")) ::unlink((directory + halted_name).c_str());
  return done;
}

status copy_by_backup_jobs(qmp& qemu, const nbd_disks& disks) {
  arguments steps;
  for (const auto& disk : disks) {
    MUSTER_TRY(qemu.add_file(copy_node_of(disk.node), disk.copy.fd, "unsafe"));
    steps.push_back(
        argument::object("", {{"type", "blockdev-backup"},
                              argument::object("data", {{"job-id", job_of(disk.node)},
                                                        {"device", disk.node},
                                                        {"target", copy_node_of(disk.node)},
                                                        {"sync", "full"},
                                                        {"auto-dismiss", false}})}));
  }
  const auto has_room = [&]() -> status {
    for (const auto& disk : disks) MUSTER_TRY(storage::check_room(directory_with(disk), 0));
    return ok();
  };
  MUSTER_TRY(qemu.execute("transaction", {argument::list("actions", steps)}));
  for (const auto& disk : disks) MUSTER_TRY(finish_backup_job(qemu, disk.node, has_room));
  return ok();
}

/// The bitmaps are saved after the disk, so they may mark additional blocks, but miss none.
status save_bitmaps(qmp& qemu, nbd_disk& disk) {
  const auto size = node_bytes(qemu, disk.node);
  const auto all = size ? user_bitmaps_of(qemu, disk.node) : size.error();
  if (!all || all->empty()) return all ? ok() : status(all.error());
  if (::ftruncate(disk.copy.fd, static_cast<off_t>(*size)) != 0)
    return errno_failure("resize the copy of " + disk.path);
  disk.bitmap_file.fd = unnamed_file_beside(disk);
  const auto made = host::run_program(
      {"qemu-img", "create", "-q", "-f", "qcow2",
       "/proc/" + std::to_string(::getpid()) + "/fd/" + std::to_string(disk.bitmap_file.fd),
       std::to_string(*size)},
      std::chrono::seconds(30), "qemu-utils");
  const auto node = copy_node_of("bitmaps");
  auto done = made ? add_bitmap_node(qemu, node, disk) : made.error();
  for (const auto& one : *all) {
    if (done)
      done = qemu.execute("block-dirty-bitmap-add", {{"node", node},
                                                     {"name", one.name},
                                                     {"granularity", one.granularity},
                                                     {"persistent", true},
                                                     {"disabled", true}});
    if (done)
      done = qemu.execute(
          "block-dirty-bitmap-merge",
          {{"node", node},
           {"target", one.name},
           argument::list("bitmaps",
                          {argument::object("", {{"node", disk.node},
                                                 {"name", user_bitmap_prefix + one.name}})})});
    disk.bitmaps.push_back(one.name);
  }
  for (const auto& name : {node, node + "-file"})
    if (auto closed = qemu.execute("blockdev-del", {{"node-name", name}}); done) done = closed;
  return done;
}

}  // namespace

status open_idle_disk(nbd_disk& disk, bool is_writable) {
  if (struct stat about{}; ::lstat(disk.path.c_str(), &about) == 0 && !S_ISREG(about.st_mode))
    return fail(errc::refused,
                "The disk " + disk.path + " is not a regular file: delete its storage volume");
  disk.original.fd =
      ::open(disk.path.c_str(), (is_writable ? O_RDWR : O_RDONLY) | O_NOFOLLOW | O_CLOEXEC);
  if (disk.original.fd < 0) return errno_failure("open " + disk.path);
  const auto is_locked = [&]() -> result<bool> {
    return ::flock(disk.original.fd, LOCK_EX | LOCK_NB) == 0;
  };
  if (wait_until(is_locked, std::chrono::seconds(3), "")) return ok();
  return fail(errc::bad_request, "The disk is in use by a VM or another NBD client: try again");
}

status copy_for_export(const std::string& directory, nbd_disks& disks) {
  const auto alone = container_lock::take(directory);
  MUSTER_TRY(alone);
  if (const auto why = storage::read_file(directory + halted_name); why && *why != halted_by_pause)
    return fail(errc::busy, "The VM is being moved or saved: try again");
  qmp qemu(directory + run_name);
  cancel_copies(qemu);
  for (auto& disk : disks) {
    const auto size = node_bytes(qemu, disk.node);
    MUSTER_TRY(size);
    disk.original.fd = ::open(disk.path.c_str(), O_RDONLY | O_NOFOLLOW | O_CLOEXEC);
    disk.copy.fd = unnamed_file_beside(disk);
    if (disk.original.fd < 0 || disk.copy.fd < 0 ||
        ::ftruncate(disk.copy.fd, static_cast<off_t>(*size)) != 0)
      return errno_failure("copy " + disk.path);
  }
  const auto marker = directory + run_name + mirrored_name;
  auto done = [&]() -> status {
    MUSTER_TRY(storage::write_passing_file(marker, ""));
    MUSTER_TRY(std::ranges::all_of(disks, supports_reflinks)
                   ? clone_while_paused(qemu, directory, disks)
                   : copy_by_backup_jobs(qemu, disks));
    for (auto& disk : disks) MUSTER_TRY(save_bitmaps(qemu, disk));
    return ok();
  }();
  if (!done) cancel_copies(qemu);
  ::unlink(marker.c_str());
  return done;
}

status add_bitmap_node(qmp& qemu, const std::string& node, const nbd_disk& disk) {
  const auto added = qemu.add_file(node + "-file", disk.bitmap_file.fd, "unsafe");
  return added ? qemu.execute("blockdev-add", {{"driver", "qcow2"},
                                               {"node-name", node},
                                               {"file", node + "-file"},
                                               argument::raw("backing", "null")})
               : added;
}

}  // namespace muster::instances::vms

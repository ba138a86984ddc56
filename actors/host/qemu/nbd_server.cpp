#include "actors/host/qemu/nbd_server.hpp"

#include "actors/host/process/process.hpp"
#include "actors/host/qemu/qemu.hpp"
#include "actors/host/qemu/qemu_migration.hpp"
#include "storage/disk/disk_room.hpp"
#include "storage/instances/vm_files.hpp"
#include "storage/threads/tasks.hpp"

#include <algorithm>
#include <csignal>
#include <fcntl.h>
#include <filesystem>
#include <sys/stat.h>

namespace muster::instances::vms {

namespace {

/// A client must not write into a file that is no longer the disk, or into the reserved space.
bool may_stay_exported(const nbd_disk& disk) {
  struct stat opened{};
  struct stat named{};
  return ::fstat(disk.original.fd, &opened) == 0 && ::stat(disk.path.c_str(), &named) == 0 &&
         opened.st_dev == named.st_dev && opened.st_ino == named.st_ino &&
         ((::fcntl(disk.original.fd, F_GETFL) & O_ACCMODE) == O_RDONLY ||
          storage::check_room(disk.path, 0).ok());
}

/// Runs QEMU until `ended` is ready. Closes the descriptors `monitor` and `log`.
void supervise_nbd_server(int monitor, int log, unsigned user,
                          const std::shared_ptr<const nbd_disks>& disks,
                          const std::future<void>& ended) {
  const auto id = std::to_string(user);
  const auto process = host::start_program(
      {"unshare",
       "--net",
       "--ipc",
       host::find_program("setpriv"),
       "--reuid=" + id,
       "--regid=" + id,
       "--clear-groups",
       "--no-new-privs",
       "--pdeathsig=KILL",
       "env",
       "-i",
       qemu_program,
       "-machine",
       "none",
       "-accel",
       "tcg,tb-size=1",
       "-nodefaults",
       "-no-user-config",
       "-display",
       "none",
       "-sandbox",
       "on,obsolete=deny,elevateprivileges=deny,spawn=deny,resourcecontrol=deny",
       "-chardev",
       "socket,id=qmp,fd=0,server=on,wait=off",
       "-mon",
       "mode=control,chardev=qmp"},
      {}, {monitor, -1, log}, "util-linux");
  if (!process) (void)!::write(log, process.error().detail.data(), process.error().detail.size());
  ::close(monitor);
  ::close(log);
  if (!process) return;
  while (ended.wait_for(std::chrono::milliseconds(200)) == std::future_status::timeout)
    if (!std::ranges::all_of(*disks, may_stay_exported)) break;
  ::kill(*process, SIGKILL);
  host::wait_for_end(*process);
}

status add_nbd_export(qmp& qemu, const std::string& node, const nbd_disk& disk, bool is_writable) {
  arguments bitmaps;
  for (const auto& name : disk.bitmaps)
    bitmaps.push_back(argument::object("", {{"node", node + "-bitmaps"}, {"name", name}}));
  MUSTER_TRY(qemu.add_file(node, disk.copy.fd >= 0 ? disk.copy.fd : disk.original.fd));
  if (!bitmaps.empty()) MUSTER_TRY(add_bitmap_node(qemu, node + "-bitmaps", disk));
  return qemu.execute("block-export-add", {{"type", "nbd"},
                                           {"id", node},
                                           {"node-name", node},
                                           {"name", disk.name},
                                           {"writable", is_writable},
                                           argument::list("bitmaps", bitmaps)});
}

status export_disks(qmp& qemu, const std::string& directory, const nbd_disks& disks,
                    bool is_writable) {
  MUSTER_TRY(start_nbd_server(qemu, directory));
  for (std::size_t n = 0; n < disks.size(); ++n)
    MUSTER_TRY(add_nbd_export(qemu, "disk" + std::to_string(n), disks[n], is_writable));
  return ok();
}

}  // namespace

status nbd_server::start_in(const std::string& directory,
                            const std::shared_ptr<const nbd_disks>& disks, unsigned user) {
  const auto monitor = listen_on_unix_socket(directory, "qmp");
  MUSTER_TRY(monitor);
  const int log = ::open((directory + "/qemu.log").c_str(), O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
  storage::start_task("NBD server", [monitor = *monitor, log, user, disks,
                                     ended = lifetime_.get_future()] {
    supervise_nbd_server(monitor, log, user, disks, ended);
  }).detach();
  return ok();
}

status nbd_server::start(const std::shared_ptr<const nbd_disks>& disks, bool is_writable,
                         unsigned user) {
  MUSTER_TRY(check_qemu());
  std::string directory = "/tmp/muster-nbd.XXXXXX";
  if (!::mkdtemp(directory.data())) return errno_failure("create " + directory);
  const auto started = start_in(directory, disks, user);
  qmp qemu(directory);
  auto done = started ? export_disks(qemu, directory, *disks, is_writable) : started;
  // The socket stays reachable through this descriptor, and a crash leaves no files behind.
  socket_file_.fd = ::open((directory + "/disk").c_str(), O_PATH | O_CLOEXEC);
  std::error_code ignored;
  std::filesystem::remove_all(directory, ignored);
  has_started_ = done.ok();
  return done;
}

result<int> nbd_server::connect() const {
  if (!has_started_)
    return fail(errc::unavailable, "The NBD session is still being prepared: try again");
  auto socket = connect_to_unix_socket("/proc/self/fd", std::to_string(socket_file_.fd));
  if (socket) ::fcntl(*socket, F_SETFL, O_NONBLOCK);
  return socket;
}

}  // namespace muster::instances::vms

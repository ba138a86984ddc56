#include "tools/box/files/copy_tree.hpp"

#include "storage/disk/descriptor.hpp"
#include "storage/disk/disk_room.hpp"
#include "storage/identity.hpp"
#include "storage/instances/arrivals.hpp"

#include <cerrno>
#include <csignal>
#include <cstring>
#include <fcntl.h>
#include <filesystem>
#include <poll.h>
#include <signal.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

namespace muster::instances {

namespace {

constexpr int look_every_ms = 200;

/// `cp` keeps everything, and fails where it cannot.
pid_t begin_copy(const std::string& from, const std::string& to) {
  const pid_t child = ::fork();
  if (child != 0) return child;
  ::execlp("cp", "cp", "--recursive", "--no-dereference", "--no-target-directory",
           "--preserve=mode,ownership,timestamps,links,xattr", "--reflink=auto", "--", from.c_str(),
           to.c_str(), nullptr);
  ::_exit(127);
}

/// What it has read and written, and the calls it has made.
std::string work_of(pid_t child) {
  auto counts = storage::read_file("/proc/" + std::to_string(child) + "/io");
  return counts ? *std::move(counts) : std::string{};
}

status end_of(pid_t child, const std::string& what) {
  int state = 0;
  while (::waitpid(child, &state, 0) < 0 && errno == EINTR) {
  }
  if (WIFEXITED(state) && WEXITSTATUS(state) == 0) return ok();
  return fail(errc::refused, "the files could not be written to " + what);
}

}  // namespace

status follow_writer(const storage::write_error_watch& disk, pid_t child, const std::string& folder,
                     const std::function<void()>& tell) {
  if (child < 0)
    return fail(errc::unavailable,
                std::string("failed to fork a process: ") + std::strerror(errno));
  const storage::descriptor ended(static_cast<int>(::syscall(SYS_pidfd_open, child, 0)));
  for (std::string done; ended.fd >= 0;) {
    pollfd p{ended.fd, POLLIN, 0};
    if (::poll(&p, 1, look_every_ms) > 0) break;
    auto takes_more = storage::check_room(folder, 0);
    if (takes_more) takes_more = disk.sync();
    if (!takes_more) {
      ::kill(child, SIGKILL);
      (void)end_of(child, folder).ok();
      return takes_more;
    }
    if (auto now = work_of(child); now != done) {
      done = std::move(now);
      tell();
    }
  }
  if (auto written = end_of(child, folder); !written) return written;
  return disk.sync();
}

status copy_tree(const std::string& from, const std::string& to,
                 const std::function<void()>& tell) {
  const auto above = std::filesystem::path(to).parent_path().string();
  if (auto room = storage::check_room(above, 0); !room) return room;
  const storage::write_error_watch disk(above);
  return follow_writer(disk, begin_copy(from, to), above, tell);
}

/// The current btrfs transaction is committed before the copy is made, because `btrfs send` treats
/// inodes of two subvolumes as identical if they have the same number and were created in the same
/// transaction.
status copy_into_subvolume(const std::string& plain, const std::string& tree) {
  if (auto committed = storage::write_error_watch(plain).sync(); !committed) return committed;
  const auto files = begin_files(tree);
  if (!files) return files.error();
  struct stat root{};
  if (::stat(plain.c_str(), &root) != 0 || ::chown(tree.c_str(), root.st_uid, root.st_gid) != 0)
    return creation_failure(tree);
  return copy_tree(plain, *files, [] {});
}

void report_progress() {
  ::signal(SIGPIPE, SIG_IGN);
  (void)!::write(STDOUT_FILENO, ".", 1);
}

}  // namespace muster::instances

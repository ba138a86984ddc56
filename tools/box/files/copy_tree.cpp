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
#include <linux/limits.h>
#include <linux/magic.h>
#include <poll.h>
#include <signal.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/vfs.h>
#include <sys/wait.h>
#include <sys/xattr.h>
#include <unistd.h>

namespace muster::instances {

namespace {

constexpr int look_every_ms = 200;

/// `cp` keeps everything, and fails where it cannot.
pid_t begin_copy(const std::string& from, const std::string& to, bool with_attributes) {
  const pid_t child = ::fork();
  if (child != 0) return child;
  ::execlp("cp", "cp", "--recursive", "--no-dereference", "--no-target-directory",
           with_attributes ? "--preserve=mode,ownership,timestamps,links,xattr"
                           : "--preserve=mode,ownership,timestamps,links",
           "--reflink=auto", "--", from.c_str(), to.c_str(), nullptr);
  ::_exit(127);
}

bool is_stored_on_btrfs(const std::string& path) {
  struct statfs about{};
  return ::statfs(path.c_str(), &about) == 0 && about.f_type == BTRFS_SUPER_MAGIC;
}

/// Copies a file's extended attributes, except the btrfs properties.
status copy_portable_attributes(const std::string& from, const std::string& to) {
  char names[XATTR_LIST_MAX];
  char value[XATTR_SIZE_MAX];
  const auto failed = [&] {
    return fail(errc::refused,
                "Failed to copy the extended attributes of " + from + ": " + std::strerror(errno));
  };
  const auto end = ::llistxattr(from.c_str(), names, sizeof names);
  if (end < 0) return errno == ENOENT ? ok() : failed();
  for (const char* name = names; name < names + end; name += std::strlen(name) + 1) {
    if (std::string_view(name).starts_with("btrfs.")) continue;
    const auto size = ::lgetxattr(from.c_str(), name, value, sizeof value);
    if (size < 0 || ::lsetxattr(to.c_str(), name, value, static_cast<std::size_t>(size), 0) != 0)
      return failed();
  }
  return ok();
}

/// Walks the copy instead of the source, because no instance can swap a link into the copy.
status copy_attributes_of_tree(const std::string& from, const std::string& to,
                               const std::function<void()>& report) {
  namespace fs = std::filesystem;
  auto done = copy_portable_attributes(from, to);
  std::error_code failed;
  if (!fs::is_directory(fs::symlink_status(to, failed))) return done;
  std::size_t files = 0;
  for (fs::recursive_directory_iterator at(to, failed), end; done && !failed && at != end;
       at.increment(failed)) {
    done = copy_portable_attributes(from / at->path().lexically_relative(to), at->path());
    if (++files % 1024 == 0) report();
  }
  return failed ? fail(errc::refused, "Failed to list " + to + ": " + failed.message()) : done;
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

/// @param sync is called regularly while the child writes, and after its end
status wait_for_writer(pid_t child, const std::string& folder, const std::function<void()>& tell,
                       const std::function<status()>& sync) {
  if (child < 0)
    return fail(errc::unavailable,
                std::string("failed to fork a process: ") + std::strerror(errno));
  const storage::descriptor ended(static_cast<int>(::syscall(SYS_pidfd_open, child, 0)));
  for (std::string done; ended.fd >= 0;) {
    pollfd p{ended.fd, POLLIN, 0};
    if (::poll(&p, 1, look_every_ms) > 0) break;
    auto takes_more = storage::check_room(folder, 0);
    if (takes_more) takes_more = sync();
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
  return sync();
}

}  // namespace

status follow_writer(const storage::write_error_watch& disk, pid_t child, const std::string& folder,
                     const std::function<void()>& tell) {
  return wait_for_writer(child, folder, tell, [&] { return disk.sync(); });
}

status copy_tree_unsynced(const std::string& from, const std::string& to,
                          const std::function<void()>& tell) {
  const auto above = std::filesystem::path(to).parent_path().string();
  if (auto room = storage::check_room(above, 0); !room) return room;
  return wait_for_writer(begin_copy(from, to, true), above, tell, [] { return ok(); });
}

status copy_tree(const std::string& from, const std::string& to,
                 const std::function<void()>& tell) {
  const auto above = std::filesystem::path(to).parent_path().string();
  if (auto room = storage::check_room(above, 0); !room) return room;
  const storage::write_error_watch disk(above);
  // Other file systems refuse the attribute btrfs.compression, and `cp` cannot leave out one name.
  const bool leaves_btrfs = is_stored_on_btrfs(from) && !is_stored_on_btrfs(above);
  auto done = follow_writer(disk, begin_copy(from, to, !leaves_btrfs), above, tell);
  if (!done || !leaves_btrfs) return done;
  done = copy_attributes_of_tree(from, to, tell);
  return done ? disk.sync() : done;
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

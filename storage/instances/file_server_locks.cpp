#include "storage/instances/file_server_locks.hpp"

#include "storage/disk/descriptor.hpp"

#include <csignal>
#include <linux/magic.h>
#include <poll.h>
#include <sys/syscall.h>
#include <sys/vfs.h>
#include <unistd.h>

namespace muster::instances {

int open_process(pid_t pid) { return static_cast<int>(::syscall(SYS_pidfd_open, pid, 0)); }
int open_lock(const std::string& directory) {
  return ::open((directory + "/lock").c_str(), O_RDONLY | O_CLOEXEC);
}

pid_t lock_holder_of(int lock_file, struct flock what) {
  return ::fcntl(lock_file, F_GETLK, &what) == 0 && what.l_type != F_UNLCK ? what.l_pid : 0;
}

status end_lock_holders(int lock_file) {
  struct flock whole{};
  whole.l_type = F_WRLCK;
  for (pid_t pid = 0; (pid = lock_holder_of(lock_file, whole)) > 0;) {
    const storage::descriptor held(open_process(pid));
    if (held.fd < 0 || lock_holder_of(lock_file, whole) != pid) continue;
    ::syscall(SYS_pidfd_send_signal, held.fd, SIGKILL, nullptr, 0);
    pollfd ended{held.fd, POLLIN, 0};
    if (::poll(&ended, 1, end_time_ms_max) == 0)
      return fail(errc::refused, "process " + std::to_string(pid) +
                                     ", which serves the instance's files, did not exit");
  }
  // CephFS does not name the holder of a lock.
  if (struct statfs disk{}; lock_holder_of(lock_file, whole) < 0 &&
                            ::fstatfs(lock_file, &disk) == 0 && disk.f_type == CEPH_SUPER_MAGIC)
    return fail(errc::busy,
                "a file transfer session is using the volume: close that session first");
  return ok();
}

status end_file_servers(const std::string& directory) {
  const storage::descriptor lock(open_lock(directory));
  return end_lock_holders(lock.fd);
}

}  // namespace muster::instances

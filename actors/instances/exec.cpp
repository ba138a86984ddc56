#include "actors/instances/exec.hpp"

#include "actors/host/process/guarded_input.hpp"

#include <csignal>
#include <cstdlib>
#include <fcntl.h>
#include <linux/magic.h>
#include <linux/openat2.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/sysmacros.h>
#include <sys/vfs.h>
#include <termios.h>
#include <unistd.h>
#include <utility>

namespace muster::instances {

namespace {

void close_fd(int& fd) {
  if (fd >= 0) ::close(fd);
  fd = -1;
}

/// The child's ends of the streams, which this process closes once the child has them.
struct child_descriptors {
  int in = -1;
  int out = -1;
  int err = -1;
  ~child_descriptors() {
    if (out == in) out = -1;
    if (err == in) err = -1;
    close_fd(in);
    close_fd(out);
    close_fd(err);
  }
};

bool make_output_pipe(int& read_end, int& write_end) {
  int ends[2];
  if (::pipe2(ends, O_CLOEXEC) != 0) return false;
  read_end = ends[0];
  write_end = ends[1];
  ::fcntl(read_end, F_SETFL, O_NONBLOCK);
  return true;
}

status make_pipes(exec_process& p, child_descriptors& child) {
  const auto input = host::make_guarded_pipe();
  MUSTER_TRY(input);
  p.in = input->write_end;
  p.input_guard = input->guard;
  child.in = input->helper_end;
  if (make_output_pipe(p.out, child.out) && make_output_pipe(p.err, child.err)) return ok();
  return fail(errc::unavailable, "failed to create a pipe for the command's output");
}

/// Opens the container's ptmx. The container controls its root, so symbolic links and other devices
/// are rejected.
int open_ptmx(int root) {
  open_how how{};
  how.flags = O_RDWR | O_NOCTTY | O_CLOEXEC;
  how.resolve = RESOLVE_IN_ROOT | RESOLVE_NO_SYMLINKS | RESOLVE_NO_MAGICLINKS;
  // Inspect with O_PATH first, because opening some devices has side effects.
  open_how look = how;
  look.flags = O_PATH | O_CLOEXEC;
  const auto open = [&](open_how& by) {
    return static_cast<int>(::syscall(SYS_openat2, root, "dev/pts/ptmx", &by, sizeof by));
  };
  const auto is_ptmx = [](int fd) {
    struct stat node{};
    struct statfs on{};
    return ::fstat(fd, &node) == 0 && S_ISCHR(node.st_mode) && node.st_rdev == makedev(5, 2) &&
           ::fstatfs(fd, &on) == 0 && on.f_type == DEVPTS_SUPER_MAGIC;
  };
  int seen = open(look);
  const bool is_good = seen >= 0 && is_ptmx(seen);
  close_fd(seen);
  if (!is_good) return -1;
  int fd = open(how);
  if (fd >= 0 && !is_ptmx(fd)) close_fd(fd);
  return fd;
}

/// Opens a terminal in the container's devpts, so that programs in the container can find the
/// terminal's name. Returns false if this process is not permitted to open it.
bool open_inner_terminal(exec_process& p, child_descriptors& child, pid_t init) {
  int root =
      ::open(("/proc/" + std::to_string(init) + "/root").c_str(), O_PATH | O_DIRECTORY | O_CLOEXEC);
  if (root < 0) return false;
  struct stat inner_root{};
  const bool has_owner = ::fstat(root, &inner_root) == 0;
  p.out = open_ptmx(root);
  close_fd(root);
  if (p.out < 0) return false;
  int locked = 0;
  ::ioctl(p.out, TIOCSPTLCK, &locked);
  child.in = ::ioctl(p.out, TIOCGPTPEER, O_RDWR | O_NOCTTY | O_CLOEXEC);
  if (child.in >= 0 && has_owner) (void)!::fchown(child.in, inner_root.st_uid, inner_root.st_gid);
  if (child.in < 0) close_fd(p.out);
  return child.in >= 0;
}

bool open_outer_terminal(exec_process& p, child_descriptors& child) {
  p.out = ::posix_openpt(O_RDWR | O_NOCTTY | O_CLOEXEC);
  char name[64] = "";
  if (p.out < 0 || ::grantpt(p.out) != 0 || ::unlockpt(p.out) != 0 ||
      ::ptsname_r(p.out, name, sizeof name) != 0)
    return false;
  child.in = ::open(name, O_RDWR | O_NOCTTY | O_CLOEXEC);
  return child.in >= 0;
}

/// Creates the command's terminal.
/// @param init the container's init; 0: use a terminal of the host
bool make_terminal(exec_process& p, child_descriptors& child, pid_t init, unsigned columns,
                   unsigned rows) {
  const bool is_inner = init != 0 && open_inner_terminal(p, child, init);
  if (!is_inner && !open_outer_terminal(p, child)) return false;
  child.out = child.err = child.in;
  p.in = ::fcntl(p.out, F_DUPFD_CLOEXEC, 3);
  ::fcntl(p.out, F_SETFL, O_NONBLOCK);
  if (columns != 0 && rows != 0) p.resize(columns, rows);
  return p.in >= 0;
}

}  // namespace

exec_process& exec_process::operator=(exec_process&& other) noexcept {
  close_all();
  helper = std::exchange(other.helper, 0);
  in = std::exchange(other.in, -1);
  input_guard = std::exchange(other.input_guard, -1);
  out = std::exchange(other.out, -1);
  err = std::exchange(other.err, -1);
  exited = std::exchange(other.exited, -1);
  return *this;
}

void exec_process::close_stdin() {
  if (input_guard >= 0) host::confirm_input(input_guard);
  close_fd(input_guard);
  close_fd(in);
}

void exec_process::break_stdin() { close_fd(input_guard); }

void exec_process::close_all() {
  close_fd(input_guard);
  close_fd(in);
  close_fd(out);
  close_fd(err);
  close_fd(exited);
}

void exec_process::resize(unsigned columns, unsigned rows) const {
  winsize size{};
  size.ws_col = static_cast<unsigned short>(columns);
  size.ws_row = static_cast<unsigned short>(rows);
  ::ioctl(out, TIOCSWINSZ, &size);
}

void exec_process::signal(int number) const {
  sigval value{};
  value.sival_int = number;
  if (number > 0 && number < NSIG) ::sigqueue(helper, SIGRTMIN, value);
}

result<exec_process> begin_exec(const instance_drivers& drivers, const container& c,
                                const exec_spec& what, unsigned columns, unsigned rows) {
  exec_process p;
  child_descriptors child;
  if (what.with_terminal) {
    const pid_t init = what.is_console || c.is_machine() ? 0 : drivers.processes->pid_of(c.id);
    if (!make_terminal(p, child, init, columns, rows))
      return fail(errc::unavailable, "failed to create a terminal for the command");
  } else if (auto made = make_pipes(p, child); !made) {
    return made.error();
  }
  if (termios how{}; c.is_machine() && what.with_terminal && ::tcgetattr(child.in, &how) == 0) {
    ::cfmakeraw(&how);  // line editing is done by the terminal inside the instance
    ::tcsetattr(child.in, TCSANOW, &how);
  }
  auto helper = drivers.runtime_of(c).exec(c, what, {child.in, child.out, child.err});
  MUSTER_TRY(helper);
  p.helper = *helper;
  p.exited = static_cast<int>(::syscall(SYS_pidfd_open, p.helper, 0));
  return p;
}

}  // namespace muster::instances

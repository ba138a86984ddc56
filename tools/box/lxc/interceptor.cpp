#include "tools/box/lxc/interceptor.hpp"

#include "storage/data_layout.hpp"
#include "storage/disk/descriptor.hpp"
#include "tools/box/child_process.hpp"
#include "tools/box/lxc/intercepted_calls.hpp"

#include <csignal>
#include <cstring>
#include <fcntl.h>
#include <poll.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/un.h>
#include <sys/wait.h>

namespace muster::instances {

namespace {

/// A request of liblxc's seccomp proxy protocol. The reply is the same message with `response`
/// filled in.
struct proxy_message {
  std::uint64_t reserved;
  pid_t monitor;
  pid_t init;
  seccomp_notif_sizes sizes;
  std::uint64_t cookie_bytes;
  seccomp_notif call;
  seccomp_notif_resp response;
};

/// Performs the call in a child with a timeout, because the monitor waits, and a FUSE file system
/// in the container can block the child.
int perform_with_timeout(const container& c, const intercepted_call& call) {
  constexpr std::chrono::seconds timeout{5};
  // While the child of an earlier call is blocked, do not add more.
  for (pid_t reaped = 0; (reaped = ::waitpid(-1, nullptr, WNOHANG)) >= 0;)
    if (reaped == 0) return left_to_kernel;
  *call.returned = 0;
  auto child = child_process::start([&] {
    ::setpgid(0, 0);
    return perform_call(c, call);
  });
  if (!child) return EAGAIN;
  ::setpgid(child.pid(), child.pid());
  if (child.ends_within(timeout)) return child.wait().value_or(EIO);
  ::kill(-child.release(), SIGKILL);  // the child may stay blocked, so a later call reaps it
  return ETIMEDOUT;
}

/// Returns false when the connection has ended.
bool answer_call(const container& c, int connection) {
  proxy_message message{};
  int passed[3]{-1, -1,
                -1};  // the caller's directory in /proc, its memory, and the seccomp listener
  alignas(cmsghdr) char control[CMSG_SPACE(sizeof passed)]{};
  iovec content{&message, sizeof message};
  msghdr header{nullptr, 0, &content, 1, control, sizeof control, 0};
  const auto size = ::recvmsg(connection, &header, MSG_CMSG_CLOEXEC);
  if (size <= 0) return false;
  if (const auto* rights = CMSG_FIRSTHDR(&header))
    std::memcpy(passed, CMSG_DATA(rights), std::min(sizeof passed, rights->cmsg_len - CMSG_LEN(0)));
  static auto* const returned = static_cast<std::int64_t*>(::mmap(
      nullptr, sizeof(std::int64_t), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0));
  const bool is_valid = returned != MAP_FAILED && size == sizeof message &&
                        message.sizes.seccomp_notif == sizeof message.call;
  const int outcome = is_valid ? perform_with_timeout(c, {message.call, message.init, passed[0],
                                                          passed[1], passed[2], returned})
                               : ENOSYS;
  for (const int fd : passed) ::close(fd);
  message.response = {message.call.id, outcome == 0 ? *returned : 0, -outcome, 0};
  if (outcome == left_to_kernel)
    message.response = {message.call.id, 0, 0, SECCOMP_USER_NOTIF_FLAG_CONTINUE};
  return is_valid && ::send(connection, &message, sizeof message, MSG_NOSIGNAL) > 0;
}

/// The monitor connects again after a reboot inside the container.
[[noreturn]] void serve_calls(const container& c, int listener) {
  constexpr int first_connection_ms = 60'000;  // the start may fail before there is a monitor
  ::setsid();
  ::prctl(PR_SET_CHILD_SUBREAPER, 1);
  (void)::signal(SIGCHLD, SIG_DFL);
  listener = ::dup2(listener, 3);
  const int nothing = ::open("/dev/null", O_RDWR | O_CLOEXEC);
  for (const int fd : {0, 1, 2}) ::dup2(nothing, fd);
  ::closefrom(4);  // releases the instance's lock
  pollfd watched[]{{listener, POLLIN, 0}, {-1, POLLIN, 0}, {-1, POLLIN, 0}};
  auto& [incoming, connection, monitor] = watched;
  while (::poll(watched, 3, monitor.fd < 0 ? first_connection_ms : -1) > 0 &&
         monitor.revents == 0) {
    if (connection.revents != 0 && !answer_call(c, connection.fd))
      ::close(std::exchange(connection.fd, -1));
    if (incoming.revents == 0) continue;
    ::close(std::exchange(connection.fd, ::accept4(listener, nullptr, nullptr, SOCK_CLOEXEC)));
    ucred peer{};
    if (socklen_t size = sizeof peer;
        monitor.fd < 0 && ::getsockopt(connection.fd, SOL_SOCKET, SO_PEERCRED, &peer, &size) == 0)
      monitor.fd = static_cast<int>(::syscall(SYS_pidfd_open, peer.pid, 0));
  }
  ::_exit(0);
}

}  // namespace

result<std::string> start_interceptor(const container& c) {
  auto path = container_directory(c.data_dir, c.id) + "/intercept";
  sockaddr_un address{AF_UNIX, {}};
  if (::geteuid() != 0 || path.size() >= sizeof address.sun_path)
    return fail(errc::refused,
                "System call interception needs root, and a data directory whose path has at most "
                "75 bytes");
  path.copy(address.sun_path, path.size());
  ::unlink(path.c_str());
  const storage::descriptor listener(::socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0));
  const bool listens =
      listener.fd >= 0 &&
      ::bind(listener.fd, reinterpret_cast<const sockaddr*>(&address), sizeof address) == 0 &&
      ::chmod(path.c_str(), 0600) == 0 && ::listen(listener.fd, 4) == 0;
  if (!listens || child_process::start_unowned([&] { serve_calls(c, listener.fd); }) < 0)
    return fail(errc::refused, "Failed to serve " + path + ": " + std::strerror(errno));
  return path;
}

}  // namespace muster::instances

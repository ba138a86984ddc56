#include "tools/box/child_process.hpp"

#include "storage/disk/descriptor.hpp"

#include <algorithm>
#include <cerrno>
#include <csignal>
#include <poll.h>
#include <sched.h>
#include <sys/syscall.h>
#include <sys/wait.h>

namespace muster::instances {

child_process& child_process::operator=(child_process&& other) noexcept {
  const child_process replaced(std::exchange(pid_, other.release()));
  return *this;
}

pid_t child_process::clone_sharing_descriptors() {
  return static_cast<pid_t>(::syscall(SYS_clone, CLONE_FILES | SIGCHLD, 0, 0, 0, 0));
}

std::optional<int> child_process::wait() {
  if (pid_ <= 0) return std::nullopt;
  const pid_t child = release();
  int state = 0;
  while (::waitpid(child, &state, 0) < 0)
    if (errno != EINTR) return std::nullopt;
  if (!WIFEXITED(state)) return std::nullopt;
  return WEXITSTATUS(state);
}

bool child_process::ends_within(std::chrono::milliseconds timeout) const {
  using std::chrono::steady_clock;
  if (pid_ <= 0) return true;
  const auto deadline = steady_clock::now() + timeout;
  const auto remaining_ms = [&] {
    const auto left = std::chrono::ceil<std::chrono::milliseconds>(deadline - steady_clock::now());
    return std::max(static_cast<int>(left.count()), 0);
  };
  // If the descriptor cannot be opened, `poll` sleeps until the deadline.
  const storage::descriptor handle(static_cast<int>(::syscall(SYS_pidfd_open, pid_, 0)));
  pollfd ended{handle.fd, POLLIN, 0};
  while (::poll(&ended, 1, remaining_ms()) < 0 && errno == EINTR) {
  }
  siginfo_t state{};
  return ::waitid(P_PID, static_cast<id_t>(pid_), &state, WEXITED | WNOHANG | WNOWAIT) != 0 ||
         state.si_pid != 0;
}

void child_process::kill_and_reap() {
  if (pid_ <= 0) return;
  ::kill(pid_, SIGKILL);
  wait();
}

}  // namespace muster::instances

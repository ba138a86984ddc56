#include "tools/service/sudden_end.hpp"

#include <array>
#include <csignal>
#include <poll.h>
#include <sched.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <unistd.h>

namespace muster::tools {

namespace {

/// Shares the thread-local memory of the thread that made it: system calls only.
__attribute__((no_sanitize("address", "thread", "undefined"))) int outlive(void* whom) {
  ::syscall(SYS_prctl, PR_SET_NAME, "musterd-memory");
  ::syscall(SYS_close_range, 0, ~0U, 0);
  const auto fd = ::syscall(SYS_pidfd_open, *static_cast<pid_t*>(whom), 0);
  pollfd end{static_cast<int>(fd), POLLIN, 0};
  if (fd >= 0) ::syscall(SYS_ppoll, &end, 1, nullptr, nullptr, 0);
  ::syscall(SYS_exit, 0);
  return 0;
}

}  // namespace

void close_before_memory() {
#ifdef MUSTER_THREAD_SANITIZER
  // ThreadSanitizer treats clone() as a fork. With shared memory, it then misses the main thread's
  // locks and reports false races.
  return;
#endif
  static pid_t self = ::getpid();
  alignas(16) static std::array<char, 16384> stack;
  sigset_t all;
  sigset_t before;
  sigfillset(&all);
  sigprocmask(SIG_BLOCK, &all, &before);
  ::clone(outlive, stack.data() + stack.size(), CLONE_VM, &self);
  sigprocmask(SIG_SETMASK, &before, nullptr);
}

}  // namespace muster::tools

#pragma once
#include <chrono>
#include <optional>
#include <sys/types.h>
#include <type_traits>
#include <unistd.h>
#include <utility>

namespace muster::instances {

/// Owns a child process of muster-box. The destructor kills and reaps a child that has been neither
/// reaped nor released.
///
/// The child runs `body`, which may replace the process with a program. If `body` returns, the
/// child calls `_exit` with the returned code, or with 0 if `body` returns nothing. The child
/// inherits descriptors and signal handling unchanged.
class child_process {
public:
  child_process() = default;
  child_process(child_process&& other) noexcept : pid_(other.release()) {}
  child_process& operator=(child_process&& other) noexcept;
  ~child_process() { kill_and_reap(); }

  /// Forks a child. On failure, the result is empty and `errno` is set.
  template <class Body>
  [[nodiscard]] static child_process start(const Body& body) {
    return run_if_child(::fork(), body);
  }
  /// Like `start`, but the child shares this process's descriptor table, so it can return a
  /// descriptor with `dup2`. The C library's fork handlers do not run.
  template <class Body>
  [[nodiscard]] static child_process start_sharing_descriptors(const Body& body) {
    return run_if_child(clone_sharing_descriptors(), body);
  }
  /// Forks a child that no object owns. Returns its PID, or -1 with `errno` set.
  template <class Body>
  static pid_t start_unowned(const Body& body) {
    return start(body).release();
  }

  explicit operator bool() const { return pid_ > 0; }
  /// Returns -1 if this object owns no child.
  [[nodiscard]] pid_t pid() const { return pid_; }

  /// Waits for the child and reaps it. Returns its exit code, or nothing if a signal has killed the
  /// child or there is no child.
  std::optional<int> wait();
  /// Returns whether the child ends within `timeout`, or true if there is no child. Does not reap
  /// the child.
  [[nodiscard]] bool ends_within(std::chrono::milliseconds timeout) const;
  /// Sends SIGKILL and waits for the child. This blocks while the child is in an uninterruptible
  /// system call, so `release` a child that may be stuck in one.
  void kill_and_reap();
  /// Gives up the ownership of the child, and returns its PID.
  pid_t release() { return std::exchange(pid_, -1); }

private:
  explicit child_process(pid_t pid) : pid_(pid) {}
  static pid_t clone_sharing_descriptors();

  template <class Body>
  static child_process run_if_child(pid_t forked, const Body& body) {
    if (forked != 0) return child_process(forked);
    if constexpr (std::is_void_v<decltype(body())>) {
      body();
      ::_exit(0);
    } else {
      ::_exit(body());
    }
  }

  pid_t pid_ = -1;
};

}  // namespace muster::instances

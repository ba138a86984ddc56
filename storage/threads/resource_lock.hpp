#pragma once
#include "schemas/basic/result.hpp"
#include "storage/threads/lock_kinds.hpp"

#include <chrono>
#include <string>
#include <utility>

namespace muster::storage {

/// Gives one thread of this process exclusive use of a resource, such as a directory, for slow
/// work. Any thread may release the lock. Not recursive. A wait that violates the order of
/// `lock_kind` is reported with `report_broken_rule`.
class resource_lock {
public:
  using clock = std::chrono::steady_clock;

  /// Waits for the resource until the deadline. The object converts to false if the wait has
  /// failed.
  /// @param resource tells the resources of one kind apart, such as a path or an id
  resource_lock(lock_kind kind, std::string resource, clock::time_point deadline);
  resource_lock(lock_kind kind, std::string resource, clock::duration timeout)
      : resource_lock(kind, std::move(resource), clock::now() + timeout) {}
  resource_lock(resource_lock&& other) noexcept
      : key_(std::move(other.key_)), is_held_(std::exchange(other.is_held_, false)) {}
  resource_lock& operator=(resource_lock&&) = delete;
  ~resource_lock() { unlock(); }

  /// Takes the lock only if it is free. This does not wait, so the order of kinds does not apply.
  static resource_lock if_free(lock_kind kind, std::string resource) {
    return {kind, std::move(resource), clock::time_point::min()};
  }
  explicit operator bool() const { return is_held_; }
  /// Returns the error of a failed wait, with the code errc::busy.
  [[nodiscard]] failure error() const;
  /// Declares that the calling thread passes the lock to another thread.
  void hand_over() const;
  void unlock();

private:
  std::pair<lock_kind, std::string> key_;
  bool is_held_ = false;
};

/// The timeout for a lock whose holder makes only a few system calls. It is reached if a disk is
/// stalled.
inline constexpr std::chrono::seconds brief_lock_timeout{60};
/// The timeout for a lock whose holder runs a few programs, each with a deadline of its own.
inline constexpr std::chrono::minutes program_lock_timeout{5};

}  // namespace muster::storage

#pragma once
#include <chrono>
#include <string>
#include <utility>

namespace muster::storage {

/// Gives one thread of this process exclusive use of a resource, such as a directory, for slow
/// work. Any thread may release the lock. Not recursive.
class resource_lock {
public:
  using clock = std::chrono::steady_clock;

  /// Waits for the resource until the deadline. The object converts to false if the wait has
  /// failed.
  /// @param name a path, or a description that no other resource has
  explicit resource_lock(std::string name, clock::time_point deadline = clock::time_point::max());
  resource_lock(std::string name, clock::duration timeout)
      : resource_lock(std::move(name), clock::now() + timeout) {}
  resource_lock(resource_lock&& other) noexcept : name_(std::exchange(other.name_, {})) {}
  resource_lock& operator=(resource_lock&&) = delete;
  ~resource_lock() { unlock(); }

  /// Takes the lock only if it is free.
  static resource_lock if_free(std::string name) {
    return {std::move(name), clock::duration::zero()};
  }
  explicit operator bool() const { return !name_.empty(); }
  void unlock();

private:
  std::string name_;  ///< empty: nothing is held
};

}  // namespace muster::storage

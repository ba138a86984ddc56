#pragma once
#include <memory>
#include <mutex>
#include <utility>

namespace muster::storage {

/// A pointer to a value that its owner replaces as a whole, and that any thread reads. A reader
/// keeps the version that it has loaded. `std::atomic<std::shared_ptr>` is no substitute: it spins,
/// also while a thread of idle priority that holds its lock is preempted.
template <class T>
class published {
public:
  using pointer = std::shared_ptr<T>;

  explicit published(pointer first = nullptr) : value_(std::move(first)) {}

  [[nodiscard]] pointer load() const {
    const std::lock_guard guard(lock_);
    return value_;
  }
  /// Publishes `next`, and returns the previous value.
  pointer exchange(pointer next) {
    const std::lock_guard guard(lock_);
    return std::exchange(value_, std::move(next));
  }
  /// Publishes `next` only if the value is still `expected`. Returns whether it was.
  bool compare_exchange(const pointer& expected, pointer next) {
    const std::lock_guard guard(lock_);
    if (value_ != expected) return false;
    value_ = std::move(next);
    return true;
  }
  void publish(std::remove_const_t<T> next) { exchange(std::make_shared<T>(std::move(next))); }

private:
  mutable std::mutex lock_;
  pointer value_;
};

}  // namespace muster::storage

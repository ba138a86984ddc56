#pragma once
#include <chrono>
#include <condition_variable>
#include <limits>
#include <mutex>
#include <utility>
#include <vector>

namespace muster::storage {

/// Carries items from any thread to one consumer, which takes them in batches. Unlike a message to
/// an actor, an item wakes the consumer only if the consumer is waiting in `wait_until`.
template <class T>
class channel {
public:
  using clock = std::chrono::steady_clock;

  explicit channel(std::size_t capacity = std::numeric_limits<std::size_t>::max())
      : capacity_(capacity) {}

  /// Appends an item, and returns how many items are waiting now. Returns 0 and drops the item if
  /// the channel is full or closed.
  std::size_t push(T item) {
    const std::lock_guard guard(lock_);
    if (is_closed_ || items_.size() >= capacity_) return 0;
    items_.push_back(std::move(item));
    if (items_.size() == 1) changed_.notify_all();
    return items_.size();
  }
  /// Removes and returns all waiting items, the oldest first.
  std::vector<T> take() {
    const std::lock_guard guard(lock_);
    return std::exchange(items_, {});
  }
  /// Waits until there is an item, the channel is closed, or the deadline passes. Returns false if
  /// no item can ever be taken again.
  bool wait_until(clock::time_point deadline) {
    std::unique_lock guard(lock_);
    changed_.wait_until(guard, deadline, [this] { return is_closed_ || !items_.empty(); });
    return !is_closed_ || !items_.empty();
  }
  /// Refuses further items. Waiting items can still be taken.
  void close() {
    const std::lock_guard guard(lock_);
    is_closed_ = true;
    changed_.notify_all();
  }

private:
  const std::size_t capacity_;
  std::mutex lock_;
  std::condition_variable changed_;
  std::vector<T> items_;
  bool is_closed_ = false;
};

}  // namespace muster::storage

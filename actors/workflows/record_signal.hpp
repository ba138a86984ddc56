#pragma once
#include "actors/rpc/caller.hpp"

#include <condition_variable>
#include <mutex>

namespace muster::workflows {

using rpc::clock;

/// Wakes the threads that wait for records to change. Thread-safe.
class record_signal {
public:
  void notify() {
    {
      const std::lock_guard guard(lock_);
      ++notifications_;
    }
    changed_.notify_all();
  }
  /// Blocks until `holds` is true or the deadline passes, checking after each change. Returns the
  /// last result of `holds`.
  template <class F>
  bool wait_until(clock::time_point deadline, F holds) {
    for (;;) {
      std::unique_lock guard(lock_);
      const auto seen = notifications_;
      guard.unlock();
      if (holds()) return true;
      guard.lock();
      if (!changed_.wait_until(guard, deadline, [&] { return notifications_ != seen; }))
        return false;
    }
  }

private:
  std::mutex lock_;
  std::condition_variable changed_;
  std::uint64_t notifications_ = 0;
};

}  // namespace muster::workflows

#pragma once
#include "schemas/basic/result.hpp"

#include <chrono>
#include <condition_variable>
#include <functional>
#include <mutex>
#include <stop_token>

/// Waits that have a deadline, and that `running_tasks` shows with what they await.
namespace muster::storage {

/// Wakes the threads that wait for something to change. Thread-safe.
class change_signal {
public:
  using clock = std::chrono::steady_clock;

  void notify();
  /// Returns the number of changes so far.
  [[nodiscard]] std::uint64_t changes();
  /// Blocks until there are more than `seen` changes, or until the deadline.
  void sleep_until_changed(std::uint64_t seen, clock::time_point deadline);

private:
  std::mutex mutex_;
  std::condition_variable changed_;
  std::uint64_t changes_ = 0;
};

/// When a wait checks its condition again.
struct wake_up {
  std::chrono::steady_clock::duration interval;
  change_signal* signal = nullptr;  ///< if set, also after each change
};

/// Polls a condition that announces no change, such as the state of the kernel or of a program.
inline wake_up every(std::chrono::steady_clock::duration interval) { return {interval}; }
/// Checks a condition after each change. A slow poll notices the causes that the signal does not
/// announce, such as a cancelled operation or a member that went offline.
inline wake_up after_changes(change_signal& signal) {
  return {std::chrono::milliseconds(250), &signal};
}

/// Blocks until `is_met` returns true. Calls `is_met` at least once, and once more at the deadline.
/// @param awaited completes the phrase "waiting for", such as "the storage pool \"fast\""
/// @errors errc::timed_out, with a message that names `awaited`
status wait_until(std::chrono::steady_clock::time_point deadline, std::string_view awaited,
                  const wake_up& when, const std::function<bool()>& is_met);

/// Sleeps between two attempts, or to limit a rate. Returns false as soon as a stop is requested.
/// @param awaited completes the phrase "waiting for"
bool pause(std::chrono::steady_clock::duration duration, std::string_view awaited,
           const std::stop_token& stop = {});

}  // namespace muster::storage

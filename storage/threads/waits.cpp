#include "storage/threads/waits.hpp"

#include "storage/threads/activity.hpp"

#include <algorithm>
#include <thread>

namespace muster::storage {

void change_signal::notify() {
  {
    const std::lock_guard guard(mutex_);
    ++changes_;
  }
  changed_.notify_all();
}

std::uint64_t change_signal::changes() {
  const std::lock_guard guard(mutex_);
  return changes_;
}

void change_signal::sleep_until_changed(std::uint64_t seen, clock::time_point deadline) {
  std::unique_lock guard(mutex_);
  changed_.wait_until(guard, deadline, [&] { return changes_ != seen; });
}

status wait_until(std::chrono::steady_clock::time_point deadline, std::string_view awaited,
                  const wake_up& when, const std::function<bool()>& is_met) {
  using clock = std::chrono::steady_clock;
  // Thousands of changes in a second must not make a waiting thread use a whole processor.
  constexpr std::chrono::milliseconds interval_min{2};
  const awaiting waits(awaited);
  for (;;) {
    const auto seen = when.signal ? when.signal->changes() : 0;
    if (is_met()) return ok();
    const auto now = clock::now();
    if (now >= deadline)
      return fail(errc::timed_out, "Timed out waiting for " + std::string(awaited));
    const auto next_check = std::min(deadline, now + when.interval);
    if (when.signal) when.signal->sleep_until_changed(seen, next_check);
    std::this_thread::sleep_until(when.signal ? std::min(next_check, now + interval_min)
                                              : next_check);
  }
}

bool pause(std::chrono::steady_clock::duration duration, std::string_view awaited,
           const std::stop_token& stop) {
  if (duration <= std::chrono::steady_clock::duration::zero()) return !stop.stop_requested();
  const awaiting waits(awaited);
  if (!stop.stop_possible()) {
    std::this_thread::sleep_for(duration);
    return true;
  }
  change_signal stopped;
  const std::stop_callback wake(stop, [&] { stopped.notify(); });
  stopped.sleep_until_changed(0, std::chrono::steady_clock::now() + duration);
  return !stop.stop_requested();
}

}  // namespace muster::storage

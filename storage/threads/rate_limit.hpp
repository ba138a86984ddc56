#pragma once
#include <algorithm>
#include <atomic>
#include <chrono>

namespace muster::storage {

/// A token bucket that refills at a fixed rate, and holds the tokens of one second. Thread-safe.
class rate_limit {
public:
  using clock = std::chrono::steady_clock;

  explicit rate_limit(int per_second) : interval_(burst / per_second) {}

  /// Takes a token. Returns false if there is none.
  bool take(clock::time_point now = clock::now()) {
    for (auto full_at = full_at_.load();;) {
      const auto next = std::max(full_at, now) + interval_;
      if (next > now + burst) return false;
      if (full_at_.compare_exchange_weak(full_at, next)) return true;
    }
  }

private:
  static constexpr clock::duration burst = std::chrono::seconds(1);
  const clock::duration interval_;
  std::atomic<clock::time_point> full_at_{};  ///< when the bucket will have refilled completely
};

}  // namespace muster::storage

#pragma once
#include <chrono>

namespace muster::replicas {

/// Decides when to wake the btrfs cleaner, which frees the deleted snapshots of a pool. By itself,
/// the cleaner runs every 30 s. Freeing 30 snapshots of a busy database at once delays the next
/// sync by more than a second, whereas a few snapshots fit between two syncs. Waking the cleaner
/// flushes the pool, so rare deletions are left to the kernel.
class cleaner_schedule {
public:
  /// Returns whether the cleaner should run now.
  bool count_deletion(std::chrono::steady_clock::time_point now) {
    if (pending_ == 0 || now - first_at_ >= rare_after) {
      pending_ = 0;
      first_at_ = now;
    }
    ++pending_;
    const bool is_due =
        pending_ >= batch_max || (pending_ >= batch_min && now - first_at_ >= batch_time_min);
    if (is_due) pending_ = 0;
    return is_due;
  }

private:
  static constexpr unsigned batch_min = 3;
  static constexpr unsigned batch_max = 64;
  static constexpr std::chrono::milliseconds batch_time_min{1500};
  static constexpr std::chrono::seconds rare_after{10};

  unsigned pending_ = 0;
  std::chrono::steady_clock::time_point first_at_;
};

}  // namespace muster::replicas

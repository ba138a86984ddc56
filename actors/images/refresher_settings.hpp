#pragma once
#include "schemas/records.hpp"
#include "schemas/stop_member.hpp"

#include <chrono>

namespace muster::workflows {

/// The settings of the periodic image maintenance, which downloads newer versions, and deletes
/// cached images that have long been unused.
struct refresher_settings {
  std::function<bool()> leads;
  std::function<std::vector<image>()> all;
  std::function<bool(const image&)> is_unused;
  /// Returns an image's update interval; 0 disables updates.
  std::function<std::chrono::hours(const image&)> period;
  /// Starts deleting the images, without waiting.
  std::function<void(std::vector<image>)> remove;
  /// Checks for newer versions of the images and downloads them on another thread, since that may
  /// take hours. Returns false if the update did not start.
  /// @param then called once, when the update is done
  std::function<bool(std::vector<image>, std::function<void()> then)> update;
  raft::stop_member stop;
  std::function<std::chrono::steady_clock::time_point()> now = std::chrono::steady_clock::now;
};

}  // namespace muster::workflows

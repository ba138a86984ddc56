#pragma once
#include "actors/host/limits/guard_board.hpp"

namespace muster::fence {

/// The watchdog device, as the guard uses it. If the guard ends without `disarm`, the device resets
/// the server.
class watchdog_feeder {
public:
  /// Takes over a device that an earlier guard has left armed.
  explicit watchdog_feeder(watchdog_fields& shared);
  watchdog_feeder(const watchdog_feeder&) = delete;
  watchdog_feeder& operator=(const watchdog_feeder&) = delete;
  ~watchdog_feeder() = default;

  /// Arms the device that musterd asks for, if any, and restarts its timeout.
  void feed();
  void disarm();

private:
  /// Returns errno, or 0.
  int arm(std::uint64_t device);

  watchdog_fields& shared_;
  int fd_ = -1;
  std::uint64_t requested_timeout_s_ = 0;
};

}  // namespace muster::fence

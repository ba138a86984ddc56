#pragma once
#include "actors/instances/instances_actor.hpp"

/// Keeps this member's `device_report` current, and gets instances their host devices.
namespace muster::instances {

/// Makes sure that an instance that is about to start can have its host devices, and claims those
/// of a VM. For a running VM, updates the claims of its USB devices. Updates `row.claims`.
status acquire_host_devices(const instances_settings& with, instance& row, bool is_running);

/// Writes the report after the kernel has announced a change, and otherwise twice a minute if it
/// differs. Not thread-safe.
class device_reporter {
public:
  explicit device_reporter(instances_settings with) : with_(std::move(with)) {}

  /// Returns the delay until the next call. Blocks.
  std::chrono::milliseconds reconcile();

private:
  instances_settings with_;
  std::tuple<std::string, member_id, std::uint64_t>
      reported_for_;  ///< cluster, member, device events
  std::chrono::steady_clock::time_point due_at_;
};

}  // namespace muster::instances

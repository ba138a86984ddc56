#pragma once
#include "actors/fence/lease.hpp"
#include "schemas/stop_member.hpp"

#include <chrono>

namespace muster::fence {

/// How long the other members have been silent, as seen by this member.
struct member_silence {
  bool may_fail_over = false;  ///< this member is the leader, and failover is enabled
  std::uint64_t threshold_ms = 0;
  std::vector<heard> received{};
};

struct healer_settings {
  std::function<member_silence()> listen;
  /// Returns whether a member has instances that can fail over.
  std::function<bool(member_id)> is_healable;
  /// Starts to prepare the failover of a member that is silent, but not lost yet. Must not block.
  std::function<void(member_id)> prepare = [](member_id) {};
  /// Starts the failover of a member's instances.
  /// @param then called once, from any thread, with the result
  std::function<void(member_id, std::function<void(status)> then)> heal;
  /// Puts lost members that are online again back into service, with their remaining instances.
  /// Does nothing once the cluster supports `feature::member_return`.
  std::function<void()> return_instances;
  raft::stop_member stop;
  std::function<std::chrono::steady_clock::time_point()> now = std::chrono::steady_clock::now;
};

inline std::uint64_t to_ms(std::chrono::steady_clock::time_point t) {
  return static_cast<std::uint64_t>(
      std::chrono::duration_cast<std::chrono::milliseconds>(t.time_since_epoch()).count());
}

}  // namespace muster::fence

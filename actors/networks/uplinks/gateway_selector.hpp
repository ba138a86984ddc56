#pragma once
#include "actors/networks/job.hpp"
#include "actors/networks/uplinks/gateway_choice.hpp"

namespace muster::networks {

/// On the leader, assigns a gateway to each uplink network that is in use. A wrong suspicion only
/// interrupts the traffic; safety comes from `gateway_lease`. Not thread-safe.
class gateway_selector {
public:
  /// Returns nothing unless this member is the leader.
  using silence_source = std::function<std::optional<member_silences>()>;

  gateway_selector(member_access access, silence_source silences)
      : access_(std::move(access)), silences_(std::move(silences)) {}

  /// Returns the delay until the next call. Blocks.
  std::chrono::milliseconds reconcile();

private:
  using clock = std::chrono::steady_clock;

  void reconcile_uplink(const state_view& s, const network& uplink, member_silences silences);

  member_access access_;
  silence_source silences_;
  clock::time_point due_at_;
  clock::time_point listening_since_;
  std::map<object_id, clock::time_point> assigned_at_;
};

}  // namespace muster::networks

#pragma once
#include "actors/networks/job.hpp"

#include <chrono>

namespace muster::networks {

/// Finds out whether the other members are more likely than this member to deliver the traffic of
/// forwards and load balancers. That is so once this member has had no leader for ten seconds,
/// unless a target of theirs runs here. Not thread-safe.
class isolation_watch {
public:
  /// Returns whether this member should leave its shared addresses and routes to the others.
  bool should_yield(const member_access& access, const acting_member& me);

private:
  std::optional<std::chrono::steady_clock::time_point> without_leader_since_;
  std::optional<log_index> checked_at_;
  bool has_local_target_ = false;
};

}  // namespace muster::networks

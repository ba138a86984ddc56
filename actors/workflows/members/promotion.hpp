#pragma once
#include "actors/workflows/failover/assessment.hpp"

/// Promotes a failover replica: the replica becomes the instance, with the instance's name,
/// addresses and snapshots.
namespace muster::failover {

struct promotion {
  outage assumed;
  /// The member whose replica the operator has chosen; unset selects the best replica.
  member_id only{};
  /// The power state after the promotion; unset keeps the instance's intended state.
  std::optional<power> wanted{};
  std::function<bool()> is_owner_back;
};

/// Checks a last time that the instance's placement group allows the target, and returns an
/// evacuated target to service. Blocks the calling thread.
status prepare_target_member(const workflows::context& ctx, const workflows::caller& by,
                             const instance& i, member_id target, bool ignores_groups = false);

/// Promotes the best replica of the verdict, or the next best if a replica cannot be opened. The
/// instance must no longer run on its owner. Blocks the calling thread.
/// @errors errc::unavailable, errc::changed
status promote_replica(const workflows::context& ctx, const workflows::caller& by, assessed what,
                       const promotion& how);

/// Returns one line for each failover of the instance that lost data, for as long as the failover's
/// warning exists.
std::string losses_of(const state_view& s, const instance& i);

}  // namespace muster::failover

#pragma once
#include "actors/workflows/failover/assessment.hpp"

/// Makes a replica the instance, with its name, addresses and snapshots.
namespace muster::failover {

struct promotion {
  outage assumed;
  member_id only{};  ///< the member whose replica the operator has chosen; none: the best
  std::optional<power> wanted{};  ///< none: the instance's intent
  std::function<bool()> is_owner_back;
};

/// Promotes the best replica of the verdict, and the next best if that cannot be opened. The
/// instance must have ended on its owner. Blocks. @errors errc::unavailable, errc::changed
status promote_replica(const workflows::context& ctx, const workflows::caller& by, assessed what,
                       const promotion& how);

/// Returns one line for each failover that lost data, for as long as its warning exists.
std::string losses_of(const state_view& s, const instance& i);

}  // namespace muster::failover

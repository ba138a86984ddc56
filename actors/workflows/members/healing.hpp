#pragma once
#include "actors/workflows/context.hpp"

/// Fails over the instances of a lost member.
namespace muster::workflows {

/// Returns whether the member has fenced instances that are to run elsewhere.
bool is_healable(const state_view& s, const member& lost);
/// Fails over those whose verdict allows it, as an operation. @param is_back ends the failover
/// @param then called once, with the result
void heal(const context& ctx, const member& lost, const std::function<bool()>& is_back,
          const std::function<void(status)>& then);
/// An operator says that the member is off: promotes the replicas of all its instances, as an
/// operation. The operation fails with the names of the instances that stay.
/// @errors errc::bad_request: the member is not offline
result<node::operation> heal_at_request(const context& ctx, const caller& by, const member& lost);

struct promotion_request {
  member_id from{};  ///< none: the best replica
  bool starts = true;
};
/// Promotes a replica of one instance whose member is offline or was removed, as an operation.
/// @errors errc::bad_request
result<node::operation> promote_at_request(const context& ctx, const caller& by, const instance& i,
                                           const promotion_request& asked);

/// While members of an older release are in the cluster: gives a lost member that is back the
/// instances that have not failed over yet. Newer members return by themselves.
void return_instances_to_lost_member(const context& ctx);

}  // namespace muster::workflows

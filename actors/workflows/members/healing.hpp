#pragma once
#include "actors/workflows/context.hpp"

/// Fails over the instances of a lost member.
namespace muster::workflows {

/// Returns whether the lost member has an instance that is meant to run and may fail over. That
/// requires a failover policy, and the member's confirmation that it fences the instance.
bool is_healable(const state_view& s, const member& lost);
/// Prepares `heal` for a member that is silent, but not lost yet. Blocks the calling thread.
void prepare_healing(const context& ctx, const member& silent);
/// Starts an operation that fails over each instance of the lost member for which a failover is
/// assessed as possible. Blocks the calling thread for the assessment.
/// @param is_back returns whether the member has come back, which ends the failover
/// @param then called once, with the result
void heal(const context& ctx, const member& lost, const std::function<bool()>& is_back,
          const std::function<void(status)>& then);
/// Starts an operation that promotes the replicas of all instances of a member that an operator has
/// declared to be powered off. If instances stay on the member, the operation fails with their
/// names.
/// @errors errc::bad_request: the member is not offline
result<node::operation> heal_at_request(const context& ctx, const caller& by, const member& lost);

struct promotion_request {
  member_id from{};  ///< the member whose replica to promote; unset selects the best replica
  bool starts = true;
  bool is_owner_off = false;  ///< the operator knows that the owner is off, so its lease is ignored
};
/// Promotes a replica of one instance whose member is offline or was removed, as an operation. On
/// the owner, also promotes the replica of an instance for which `has_failed_owner` holds.
/// @errors errc::bad_request
result<node::operation> promote_at_request(const context& ctx, const caller& by, const instance& i,
                                           const promotion_request& asked);
/// Fails over an instance that this member has surrendered. Blocks.
/// @param down_ms how long the instance has not run
status fail_over_surrendered(const context& ctx, const caller& by, const instance& i,
                             std::uint64_t down_ms);

/// Puts a lost member that is online again back into service, with the instances that have not
/// failed over yet. Acts only while some members run an older release, because a member that runs a
/// newer release does this by itself.
void return_instances_to_lost_member(const context& ctx);
/// Returns the members that `return_instances_to_lost_member` would act on. Does not block.
std::vector<member> returned_lost_members(const context& ctx);

/// Promotes the newest replica on one of these members in place of the files of a held instance.
/// Does nothing while no such replica can take the instance's place. Blocks.
status promote_newest_replica(const context& ctx, const instance& i,
                              const std::vector<member_id>& among);
/// Promotes and starts the replica of an instance whose member was removed, if a failover would use
/// that replica. Blocks.
/// @param silent_ms how long ago the member was removed
status promote_after_removal(const context& ctx, const instance& i, std::uint64_t silent_ms);

}  // namespace muster::workflows

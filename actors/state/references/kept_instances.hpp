#pragma once
#include "actors/state/transaction.hpp"
#include "schemas/attached_volumes.hpp"

namespace muster::state {

/// Checks that the removal of a member loses no replica. A replica member cannot keep an instance
/// if that member has a volume with the same name as one of the instance's volumes.
status check_instances_can_be_kept(const state_view& s, member_id gone);

/// When a member is removed, keeps those of its instances that have replicas in the cluster state,
/// together with their volumes, and raises a warning for each instance. See `awaits_promotion`.
/// Returns the names of these instances, separated by commas.
std::string keep_replicated_instances(transaction& tx, const member& gone);

/// Makes an instance that has no files await the promotion of its replica on the member `on`.
/// @param in_replica the volumes in the replica. Other volumes on that member keep their own files
/// @param cause the first sentence of the warning
void keep_adopted_instance(transaction& tx, const instance& i, member_id on,
                           const std::vector<object_id>& in_replica, const std::string& cause);

/// Gives the replicas of a replaced member to its successor, which may have the same disk. They
/// count as incomplete until the next sync.
void pass_replicas_on(transaction& tx, member_id replaced, member_id successor);

}  // namespace muster::state

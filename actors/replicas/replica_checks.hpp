#pragma once
#include "actors/instances/recovery/positions.hpp"
#include "actors/replicas/context.hpp"
#include "storage/instances/replicas_core.hpp"

/// Finds out whether a replica has a sync that the files of its instance lack, because the owner
/// was set back. Runs on the owner. All functions block.
namespace muster::replicas {

instances::position_access position_access_of(const context& ctx);

/// Compares a replica with the instance's sync history, and records whether the replica is newer.
/// @param replica absent if the member has no complete replica
/// @errors errc::refused: the replica, or the files that the member has made of it, are newer
status compare_replica(const context& ctx, const instance& i, member_id on,
                       const std::optional<instances::reported_replica>& replica);
/// Asks the replica members of an instance, and compares their replicas. Skips the members that are
/// down or were silent a moment ago. Returns the members that were not compared.
result<std::vector<member_id>> compare_reachable_replicas(const context& ctx, const instance& i);
/// Runs `compare_reachable_replicas` for an instance that is about to start, and remembers the
/// members that were not compared.
status check_replicas_before_start(const context& ctx, const instance& i);

}  // namespace muster::replicas

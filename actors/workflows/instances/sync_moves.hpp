#pragma once
#include "actors/workflows/context.hpp"

/// Moves instances to another member by syncs, which copy nearly all files while the instance runs.
namespace muster::workflows {

/// Restarts this member's instances that were stopped for a move which was then interrupted,
/// whether they have arrived on this member or never left it. Blocks the calling thread.
void finish_interrupted_moves(const context& ctx);

/// A move to the member with the only replica turns that replica into the instance's disks. Waits
/// up to 30 s until this member, the former owner, has a complete replica in its place.
/// @param before the instance's record before the move
void await_replica_after_move(const context& ctx, const instance& before, const member& to);

/// Checks that the instance's custom volumes can move with the instance. A volume stays behind if
/// the target has a volume of the same name.
/// @errors errc::bad_request
status check_volumes_movable(const context& ctx, const instance& i, const member& to);
/// Sends all or most of the instance's data to the target of a move while the instance still runs.
/// A failure is only logged, because the final sync sends what is missing. Blocks the calling
/// thread.
void presync_to_target(const context& ctx, const caller& by, const instance& i, const member& to);
/// Returns whether custom volumes move with the instance. Such a move must use syncs.
bool moves_volumes(const context& ctx, const instance& i, const member& to);
/// Returns whether a move sends the instance's remaining files by a sync rather than as a tarball.
/// A tarball is faster if the target has none of the files yet.
bool moves_by_sync(const context& ctx, const instance& i, const member& to);
/// Sends the remaining changes of a stopped instance, and makes `to` its owner. Blocks the calling
/// thread.
/// @errors see `send_instance_directories`
status send_final_sync(const context& ctx, const caller& by, const instance& i, const member& to,
                       const std::function<status()>& is_there);

}  // namespace muster::workflows

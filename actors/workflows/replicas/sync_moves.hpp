#pragma once
#include "actors/workflows/context.hpp"

/// Moves instances to another member by syncs, which copy nearly all files while the instance runs.
namespace muster::workflows {

/// Restarts this member's instances whose move was interrupted, whether they arrived or stayed.
/// Blocks.
void finish_interrupted_moves(const context& ctx);

/// Checks that the instance's custom volumes can move with it. They stay if the target has volumes
/// of the same names.
/// @errors errc::bad_request
status check_volumes_movable(const context& ctx, const instance& i, const member& to);
/// Sends all or most of the data written so far to the target. Failures are left to the final sync.
/// Blocks.
void presync_to_target(const context& ctx, const caller& by, const instance& i, const member& to);
/// Returns whether volumes move with the instance, which is possible only by syncs.
bool moves_volumes(const context& ctx, const instance& i, const member& to);
/// Returns whether the remaining files are sent by a sync. A tarball is faster if the target has
/// nothing yet.
bool moves_by_sync(const context& ctx, const instance& i, const member& to);
/// Sends the remaining changes of a stopped instance, and makes `to` its owner. Blocks.
/// @errors see `send_trees`
status send_final_sync(const context& ctx, const caller& by, const instance& i, const member& to,
                       const std::function<status()>& is_there);

}  // namespace muster::workflows

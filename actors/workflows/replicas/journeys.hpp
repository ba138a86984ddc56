#pragma once
#include "actors/workflows/context.hpp"

/// Instances that go to another member by rounds of their files: nearly all while they run.
namespace muster::workflows {

/// Such instances of this member run again, whether they have come or stayed. Blocks.
void end_cut_moves(const context& ctx);

/// Its custom volumes go along, unless that member has some of the same names. Whether they can.
/// @errors errc::bad_request
status check_volumes_go(const context& ctx, const instance& i, const member& to);
/// What has been written so far is there, or nearly; what fails is left to the last round. Blocks.
void send_ahead(const context& ctx, const caller& by, const instance& i, const member& to);
/// They go by rounds only.
bool takes_volumes(const context& ctx, const instance& i, const member& to);
/// Whether the rest goes by a round. A tarball is the shorter way where nothing is there yet.
bool goes_by_rounds(const context& ctx, const instance& i, const member& to);
/// One that does not run any more gets there with the rest, and belongs to `to` then. Blocks.
/// @errors as of `send_trees`
status send_rest(const context& ctx, const caller& by, const instance& i, const member& to,
                 const std::function<status()>& is_there);

}  // namespace muster::workflows

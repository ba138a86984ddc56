#pragma once
#include "actors/instances/lost/lost.hpp"
#include "actors/workflows/context.hpp"

#include <mutex>

/// Recovers this member's instances and volumes whose records are gone.
namespace muster::workflows {

/// Takes the lock that allows one recovery at a time on a member, so that found files stay
/// unchanged until they are recovered. Waits for other recoveries.
/// @errors errc::busy
result<std::unique_lock<std::timed_mutex>> begin_recovery();

/// Returns the objects that the lost instance or volume needs and that no longer exist.
std::vector<std::string> missing_for(const state_view& s, const instances::lost_one& lost);
/// Recreates the last known record for files that have none. Blocks.
/// @errors errc::refused: an object that it needs is missing
status recover_lost(const context& ctx, const caller& by, const state_view& s,
                    const instances::lost_one& one);

}  // namespace muster::workflows

#pragma once
#include "actors/instances/recovery/lost.hpp"
#include "actors/workflows/context.hpp"
#include "storage/threads/resource_lock.hpp"

/// Recovers this member's instances and volumes whose records are gone.
namespace muster::workflows {

/// Takes the lock that allows one recovery at a time on a member, so that orphaned files stay
/// unchanged between being found and being recovered. Waits up to 30 seconds.
/// @errors errc::busy
result<storage::resource_lock> begin_recovery();

/// Returns the objects that the lost instance or volume needs and that no longer exist.
std::vector<std::string> missing_for(const state_view& s, const instances::lost_one& lost);
/// Recovers an instance or volume whose files have no record, by recreating its last known record.
/// Blocks the calling thread.
/// @errors errc::refused: a project, pool, profile or network that the object needs is missing
status recover_lost(const context& ctx, const caller& by, const state_view& s,
                    const instances::lost_one& one);

}  // namespace muster::workflows

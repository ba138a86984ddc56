#pragma once
#include "actors/workflows/context.hpp"
#include "storage/instances/replica_records.hpp"

/// The replicas on this member that the cluster needs, but does not know: see `adopt_replica`.
namespace muster::workflows {

/// Returns the replicas of this cluster's instances and volumes that have no record, no files, or
/// an offline member. `records` is an error if a replica cannot be adopted.
std::vector<instances::stored_replica> find_offered_replicas(const state_view& s, member_id self,
                                                             const std::string& data_dir);
/// Records the replica in the cluster state, so that `muster replica promote` can use it. Blocks.
status adopt_offered_replica(const context& ctx, const caller& by,
                             const instances::stored_replica& offered);

}  // namespace muster::workflows

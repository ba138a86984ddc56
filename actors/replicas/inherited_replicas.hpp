#pragma once
#include "actors/replicas/context.hpp"
#include "storage/instances/replica_records.hpp"

/// Decides about the replicas that the cluster's records do not account for: those that this server
/// had before it joined again, and those from a time that the records have lost.
namespace muster::replicas {

/// Records in `recovered` which syncs its files in `directory` contain, before the instance gets
/// another id than `former`. A replica under the former id can then be recognized as obsolete.
void note_former_syncs(instance& recovered, object_id former, const std::string& directory);
/// Returns whether the volume's replica record has the time of this copy. A copy with another time
/// may be newer than the owner's files.
bool is_recorded_volume_replica(const state_view& s, member_id self,
                                const instances::stored_replica& kept);
/// Returns whether the instance has got a new id since the sync, with files and volumes that
/// contain that sync.
bool is_contained_in_recovered_instance(const state_view& s,
                                        const instances::stored_replica& replica);
/// Notes that this member has accepted the replica and the attached volumes of its instance.
status claim_replica(const context& ctx, const instances::stored_replica& replica);
/// Takes over the replicas from before this server joined again, as far as the records expect them
/// on this member, or their instance's owner does not need them. The others stay untouched, and
/// `incus admin recover` offers them.
void claim_inherited_replicas(const context& ctx);
/// Checks that the replica in `store`, which this member is not asked to keep, may be discarded.
/// @errors the replica is newer than its instance, or the owner could not say
status check_replica_is_obsolete(const context& ctx, const state_view& s, object_id id,
                                 const std::string& store);

}  // namespace muster::replicas

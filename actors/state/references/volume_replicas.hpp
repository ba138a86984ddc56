#pragma once
#include "actors/state/transaction.hpp"
#include "schemas/commands.hpp"

/// Keeps the records of the replicas of custom volumes: see schemas/volume_replicas.hpp.
namespace muster::state {

/// Returns whether the member `on` has another volume with the name and the pool of `v`.
bool is_name_taken(const state_view& s, const volume& v, member_id on);
/// Records that the member `on` has completed a sync of the instance with these volumes.
void record_volume_sync(transaction& tx, const instance& i, member_id on,
                        const std::vector<std::uint64_t>& volumes);
/// Deletes the records of the replicas of the instance's volumes on the members that are replica
/// members of `i`, but not among `next`.
void release_volume_replicas(transaction& tx, const instance& i,
                             const std::vector<member_id>& next);
/// Deletes the record of the replica on a member that has become the volume's owner.
void forget_replica_on_owner(transaction& tx, const volume& v);
/// Lets a volume whose files are lost wait for the promotion of a replica. Returns false, and
/// changes nothing, if no member other than `gone` has a replica.
/// @param cause the first sentence of the warning
bool keep_volume_for_promotion(transaction& tx, volume v, member_id gone, const std::string& cause);

}  // namespace muster::state

#pragma once
#include "actors/replicas/context.hpp"
#include "schemas/attached_volumes.hpp"
#include "storage/instances/replica_records.hpp"

/// The replicas of custom volumes on a replica member. Such a replica is a part of an instance's
/// replica while the instance has the volume, and is kept by itself afterwards.
namespace muster::replicas {

std::optional<volume> volume_with_id(const state_view& s, std::uint64_t id);
/// Takes a volume out of the instance's replica in `store`, whose manifest is `sync`. The volume
/// gets a directory of its own, which stays until an operator recovers or deletes it.
status set_volume_aside(const std::string& store, const instances::sync_manifest& sync,
                        std::uint64_t volume);
/// Records the volumes that have left the replica in `store` since the sync `before`, beside their
/// files and in the cluster. Must precede the update of the replica's own records.
void record_kept_volumes(const context& ctx, const std::string& store,
                         const instances::sync_manifest& before);
/// Creates a new volume from a kept replica. The original volume is not changed.
/// @param v the new volume's record, whose snapshots are among the replica's records
status recover_as_new_volume(const context& ctx, const caller& by,
                             const instances::stored_replica& kept, volume v);
/// Takes the volumes out of the instance's replica in `store` that this member must keep.
/// @param attached the volumes that stay in the instance's replica
status keep_detached_volumes(const context& ctx, const state_view& s, const std::string& store,
                             const std::vector<attached_volume>& attached);
/// Takes out of the instance's replica in `store` the volumes whose attachment a rollback of the
/// records has undone. Each volume gets a directory of its own, which `incus admin recover` offers.
/// @param is_newer the replica is promoted because it is newer than the instance's files
status keep_forgotten_volumes(const context& ctx, const instance& i, const std::string& store,
                              bool is_newer);
/// Records the age of this member's kept volumes, completes interrupted promotions, and moves the
/// kept volumes that are no longer needed to the trash.
void maintain_volume_replicas(const context& ctx);
/// Makes this member's replica of the volume the volume itself.
status promote_volume_replica(const context& ctx, const caller& by, const row_key& of);

}  // namespace muster::replicas

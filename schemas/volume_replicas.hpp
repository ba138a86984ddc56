#pragma once
#include "schemas/state_view.hpp"

/// The replicas of a custom volume. A volume is synced together with the instance that uses it, but
/// its replicas stay when that instance is deleted or no longer has the volume.
namespace muster {

/// Returns the replicas of the volume, the newest first.
std::vector<volume_replica> replicas_of(const state_view& s, const volume& v);
std::optional<volume_replica> replica_on(const state_view& s, object_id volume, member_id on);
/// Returns whether the volume's member was removed, so that only replicas of the volume are left.
/// False for a volume that waits together with an instance: see `instance_with_only_copy`.
bool awaits_promotion(const state_view& s, const volume& v);
/// Returns the error for a request on such a volume.
failure needs_promotion(const state_view& s, const volume& v);
/// Returns the instance whose syncs include the volume, if there is one.
std::optional<instance> instance_replicating(const state_view& s, const volume& v);
/// Returns whether the records of the volume's replicas would change if a sync of the instance `i`
/// to the member `on` were recorded.
bool is_sync_unrecorded(const state_view& s, const instance& i, object_id volume, member_id on);
/// Returns whether a complete sync of the instance `i` makes this replica of one of its volumes
/// unnecessary.
bool is_superseded(const volume_replica& replica, const instance& i);

}  // namespace muster

#pragma once
#include "actors/state/transaction.hpp"
#include "actors/state/volumes.hpp"

#include <functional>

/// Decides which instance a volume depends on. That instance overwrites the volume in a snapshot
/// restore, and deletes the volume with itself. A volume becomes dependent only on an explicit
/// request, or if it was created for the instance. An old configuration never makes it dependent.
namespace muster::state {

/// Where the devices of an instance's next record come from.
enum class device_source : std::uint8_t {
  request,  ///< a client has sent them
  stored,   ///< a snapshot, a backup or another instance had them
};

/// Updates `volume::depends_on` for the next record of an instance, which the caller then stores.
/// A dependent disk of `next` that may not take its volume becomes an ordinary disk.
/// @param before the instance's current record, or null for a new instance
void record_volume_owners(transaction& tx, const instance* before, instance& next,
                          device_source source);
/// Makes the dependent volumes of an instance whose record is deleted independent.
void forget_volume_owner(transaction& tx, const instance& gone);
/// Refuses an edit that keeps a dependent disk whose volume was lost, if another volume has that
/// name now. The edit does not show whether the user wants to make that volume dependent.
status check_owns_volumes(const state_view& s, const instance& before, const instance& next);
/// Makes the snapshots of a new instance's dependent volumes refer to the instance's own snapshots,
/// instead of to those of the instance that was copied or exported.
void link_volume_snapshots(transaction& tx, const instance& created);
/// Records the owners that the devices imply, when the cluster reaches `feature::volume_owners`.
void migrate_volume_owners(transaction& tx);

/// Declares in a command that the volume was created or recovered for the instance.
void add_new_volume(const state_view& s, instance& i, const volume& v);
/// Turns each dependent disk of `i` into an ordinary disk, unless `stays_dependent` accepts its
/// volume. Declares the accepted volumes as new, and returns the names of the others.
std::vector<std::string> release_volumes(const state_view& s, instance& i,
                                         const std::function<bool(const volume&)>& stays_dependent);
/// Returns whether the volume currently depends on the instance with this id.
bool depends_on(const state_view& s, const volume& v, object_id instance_id);
/// Changes a restored configuration as `record_volume_owners` will, so that it can be checked
/// first.
void keep_volumes_released(const state_view& s, instance& restored);

}  // namespace muster::state

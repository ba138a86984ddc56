#pragma once
#include "actors/instances/instances_actor.hpp"

/// Periodic maintenance of this member's custom volumes.
namespace muster::instances {

/// Removes volume directories that no volume in the cluster state has referred to for several
/// consecutive calls.
/// @param shared_pool the pool to search; empty: all local pools
void remove_orphaned_volumes(const instances_settings& with, const acting_member& before,
                             volume_rounds& rounds, const std::string& shared_pool = {});

/// Discards the former files of moved volumes whose new owners confirm that they have the files.
/// Blocks for a few seconds at most for each member that does not answer.
void release_moved_volumes(const instances_settings& with);

/// Writes the volume's record beside its files, if the record has changed since `noted`.
void record_volume(const state_view& s, const std::string& data_dir, const volume& v,
                   log_index& noted);

/// Has a worker ask the new owners of moved volumes for their files, unless a worker is asking.
void ask_for_moved_volumes(const std::shared_ptr<const instances_settings>& with,
                           const volume_rounds& rounds, const reconcile::workers& workers);

/// Deletes the expired snapshots of the volumes in one pool, and has workers take scheduled
/// snapshots. Returns an error if the pool does not enforce the size of a volume.
status maintain_volumes(const std::shared_ptr<const instances_settings>& with,
                        const acting_member& me, const std::string& pool, volume_rounds& rounds,
                        const reconcile::workers& workers);

/// After a container has started, marks the volumes to which `initial.copy` was applied.
void record_initial_copies(const instances_settings& with, const container& c);

}  // namespace muster::instances

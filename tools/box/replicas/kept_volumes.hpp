#pragma once
#include "storage/instances/replicas_core.hpp"

/// Takes custom volumes out of an instance's replica, and keeps each in a directory of its own: see
/// `kept_volume_store`. Runs in helper processes.
namespace muster::instances {

/// Keeps the volumes that the replica has, and that the sync `next` is about to remove from it. The
/// caller holds the lock of the directory `store`. Idempotent.
status keep_volumes_missing_in(const std::string& store, const sync_manifest& next);
/// Keeps the volumes with these ids, and removes them from the replica's manifest. Idempotent.
status detach_volumes(const std::string& store, const std::vector<std::string>& ids);
/// Moves a kept volume and its snapshots from the directory `store` to their pool's volumes, with
/// the names that `uuids_after_failover` gives them. Idempotent.
status promote_kept_volume(const std::string& store, const std::string& data_dir);

}  // namespace muster::instances

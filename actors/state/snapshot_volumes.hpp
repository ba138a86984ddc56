#pragma once
#include "actors/state/transaction.hpp"

/// Ties the disk devices in an instance's snapshot to volumes by id. The devices show names, which
/// other volumes can have later.
namespace muster::state {

/// Fills in `instance_snapshot::volumes` of a new snapshot. Does nothing for other records.
void bind_snapshot_volumes(const state_view& s, object& row);
/// Returns all instance snapshots that were taken with the volume.
std::vector<instance_snapshot> snapshots_taken_with(const state_view& s, const volume& v);
/// Checks that restoring the snapshot attaches only volumes that the snapshot was taken with, or
/// that the instance has now.
status check_snapshot_volumes(const state_view& s, const instance& i,
                              const instance_snapshot& snapshot);

}  // namespace muster::state

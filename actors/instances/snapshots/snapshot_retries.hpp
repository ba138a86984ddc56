#pragma once
#include "actors/instances/instances_actor.hpp"

/// Retries and reports the scheduled snapshots of instances and volumes that have failed. The
/// functions block, and may be called from any worker.
namespace muster::instances {

/// Raises or resolves the object's warning, and sets the time of the next attempt. The delay
/// doubles with each failure, because a copy pauses the instance and may fill the pool.
void record_scheduled_snapshot(const instances_settings& with, const row_key& of,
                               const status& outcome);

/// Returns whether a failed snapshot is to be repeated now. Resolves the warning if the object no
/// longer has a schedule.
bool is_snapshot_retry_due(const instances_settings& with, const acting_member& me,
                           const row_key& of, const std::string& schedule);

}  // namespace muster::instances

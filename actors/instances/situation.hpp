#pragma once
#include "actors/instances/instances_core.hpp"
#include "schemas/acting_member.hpp"
#include "schemas/row_changes.hpp"

/// Fills in the parts of a `situation` that come from the cluster state.
namespace muster::instances {

struct previous_look {
  log_index applied{};
  situation found{};
};
/// Sets `now.rows` and `now.changed`. Takes them from `before` if they cannot have changed.
void fill_records(const acting_member& me, situation& now, previous_look before);
/// Returns whether the instance runs, has failed to start, or is not meant to run.
bool is_settled(const situation& now, object_id id);
/// Holds back all starts while this member is out of service, and marks the instances that were
/// recreated elsewhere.
void note_absence(const acting_member& me, situation& now);
/// Returns the instances and volumes whose snapshots or backups are among the changes.
std::set<object_id> parents_of_changed_snapshots(const row_changes& changes);
/// Returns whether a failover has given an instance to this member.
bool has_failover_arrival(const row_changes& changes,
                          const std::function<std::optional<acting_member>()>& acting);

}  // namespace muster::instances

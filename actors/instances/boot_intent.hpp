#pragma once
#include "actors/instances/instances_actor.hpp"

/// Sets the desired power state of instances after the member has booted, or after an operation was
/// interrupted.
namespace muster::instances {

/// Applies `boot.autostart` to this member's instances, and returns the order in which to start
/// them. Returns nothing if a write to the cluster state has failed; the caller then tries again.
/// @param ordered the instances that a client has created or stopped since the member started; they
/// keep their desired power state
std::optional<boot_order> begin_boot(const instances_settings& with, const acting_member& me,
                                     const std::set<object_id>& ordered);
/// Returns this member's instances whose desired power state `begin_boot` may change.
std::set<object_id> instances_with_autostart(const acting_member& me);

/// Returns whether the instance was stopped temporarily by a restart or an evacuation that was then
/// interrupted.
bool was_interrupted(const acting_member& me, const situation& now, const instance& row);
/// Records that such an instance is to run again. Blocks the calling thread.
void resume_interrupted(const instances_settings& with, const instance& row);

}  // namespace muster::instances

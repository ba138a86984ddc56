#pragma once
#include "actors/instances/instances_actor.hpp"

/// Sets the desired power state of instances after a boot of the member or an interrupted
/// operation.
namespace muster::instances {

/// Applies `boot.autostart` to this member's instances, and returns the order in which to start
/// them. Returns nothing if a write to the cluster state has failed; the caller then tries again.
std::optional<boot_order> begin_boot(const instances_settings& with, const acting_member& me);
/// Starts the instances that a restart or an evacuation had stopped before it was interrupted.
void resume_interrupted(const instances_settings& with, const acting_member& me,
                        const situation& now);

}  // namespace muster::instances

#pragma once
#include "actors/instances/instances_actor.hpp"

/// Turns what users want into the wanted power state, after a boot or an interrupted operation.
namespace muster::instances {

/// Applies `boot.autostart`, and returns the order of the starts. Returns nothing if a write has
/// failed; the caller then tries again.
std::optional<boot_order> begin_boot(const instances_settings& with, const acting_member& me);
/// Starts instances again whose restart or evacuation was interrupted after their stop.
void resume_interrupted(const instances_settings& with, const acting_member& me,
                        const situation& now);

}  // namespace muster::instances

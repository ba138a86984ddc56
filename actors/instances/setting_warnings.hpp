#pragma once
#include "actors/instances/instances_actor.hpp"

/// The warnings about limits and other settings of instances that are stored, but have no effect.
namespace muster::instances {

/// Raises, updates or resolves the warning about the limits of a running instance. Returns false if
/// the caller must try again.
/// @param applied the outcome of applying the limits
/// @param init the instance's first process before the limits were applied
bool report_limits(const instances_settings& with, const instance& row, const container& c,
                   const status& applied, pid_t init);

/// Raises, updates or resolves the warning about the devices that a running container lacks.
/// Returns false if the caller must try again.
bool report_devices(const instances_settings& with, const instance& row, const container& c,
                    const status& applied);

/// Reports the settings without effect of this member's instances. Resolves the warnings about
/// objects that have left the member, and about the limits and devices of stopped instances.
void maintain_setting_warnings(const instances_settings& with, const acting_member& me);

}  // namespace muster::instances

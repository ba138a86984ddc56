#pragma once
#include "schemas/box/container.hpp"
#include "tools/box/files/mounts.hpp"

#include <optional>
#include <sys/types.h>

/// Devices of a container that runs. What it has is noted beside it.
namespace muster::instances {

/// After a start, with these devices. Bounds that liblxc does not set are set now.
void note_start(const container& c, pid_t init);
/// Gives it those of `c`. @errors errc::refused names the devices that stay as they were, and why
status fit(const container& c, pid_t init, const id_range& ids);
/// After its end: its interfaces are cut off, and what it had is forgotten.
void cut_off(const container& c);

}  // namespace muster::instances

#pragma once
#include "actors/instances/container.hpp"
#include "actors/instances/lxc/mounts.hpp"

#include <optional>
#include <sys/types.h>

/// Devices of a container that runs. What it has is noted beside it.
namespace muster::instances {

/// What it has, as a `helper_wish` beside its files.
inline constexpr const char* devices_name = "/devices";

/// After a start, with these devices. Bounds that liblxc does not set are set now.
void note_start(const container& c, pid_t init);
/// Devices of the container whose init that is; none: an older version has started it.
std::optional<container> devices_of(const container& c, pid_t init);
/// Whether it has the devices of `c`, or nobody knows.
bool has_devices(const container& c, pid_t init);
/// Gives it those of `c`. @errors errc::refused names the devices that stay as they were, and why
status fit(const container& c, pid_t init, const id_range& ids);
/// After its end: its interfaces are cut off, and what it had is forgotten.
void cut_off(const container& c);

}  // namespace muster::instances

#pragma once
#include "actors/host/limits/lxc_lines.hpp"
#include "schemas/box/container.hpp"

#include <sys/types.h>

/// Network interfaces of containers. For the helper process.
namespace muster::instances {

/// Lines by which liblxc makes them at the start. They have names. @errors errc::refused
result<lxc_lines> nic_lines(const container& c);

/// In a container that runs. @errors errc::refused
status plug(const container& c, const nic& n, pid_t init);
status unplug(const container& c, const nic& n, pid_t init);
/// Of a container that has ended. Its network answers for as long as the kernel keeps it: for a
/// moment, or until somebody lets go of it. Only an end that is surely its own is touched: a
/// macvlan has none, and one that is named by its address may be another's.
void cut_off(const container& c, const nic& n);
/// Applies the sizes, the rates and the host-side name of a NIC, after a start or a change.
/// @param has the NIC as it is now; gets the new host-side name even if a later step fails
/// @errors errc::refused: the kernel does not support a limit, or the name is taken
status tune(const container& c, nic& has, const nic& n, pid_t init);
/// Sets the state of a container's host-side interface according to `is_connected`.
status set_carrier(const container& c, const nic& n);
/// Applies the rate limits and the queuing discipline. @errors errc::refused
status hold_to_rates(const container& c, const nic& n);
/// As liblxc makes it, also when the container starts itself anew.
nic as_begun(const container& c, nic n);

/// Returns the mode of a macvlan or ipvlan NIC as `ip` and liblxc name it.
std::string link_mode_of(const nic& n);

}  // namespace muster::instances

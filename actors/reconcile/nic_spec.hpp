#pragma once
#include "schemas/box/container.hpp"
#include "schemas/state_view.hpp"

/// Resolves an instance's NIC devices for one member.
namespace muster::instances {

/// Returns the NICs among the devices.
/// @param seed the instance's UUID, from which MAC addresses and interface names are derived
/// @param self the member whose parent interfaces are used
/// @param of the instance's project; unset: the project has no networks of its own
std::vector<nic> nics_of(const state_view& state, const device_map& devices,
                         const std::string& seed, member_id self, project_id of = {});

/// Sets the NICs and DHCP reservations of `c`.
/// @param devices the expanded devices; those of a running VM get its current MAC addresses
void add_nics(const state_view& state, const instance& row, device_map& devices, container& c);

}  // namespace muster::instances

#pragma once
#include "schemas/basic/result.hpp"
#include "schemas/box/container.hpp"

/// Sets up the VLANs of NICs. A bridged NIC's port joins the VLAN. Other NICs use the parent's VLAN
/// interface, which is shared and never removed.
namespace muster::instances {

/// Assigns the NIC to the VLAN whose id is `text`; empty means no VLAN. Does no I/O.
void assign_vlan(nic& n, const std::string& text);
/// Prepares the host for the NIC's VLAN.
/// @errors errc::refused
status prepare_vlan(const nic& n);
/// Makes the NIC's bridge port a member of its VLAN only.
/// @errors errc::refused
status join_vlan(const nic& n);

/// Applies the isolation and the VLAN of a NIC whose host side has just become a port of its
/// bridge.
status configure_bridge_port(const nic& n);

}  // namespace muster::instances

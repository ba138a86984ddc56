#pragma once
#include "schemas/basic/result.hpp"
#include "schemas/box/container.hpp"

/// Sets up the VLANs of NICs. A bridged NIC's port joins the VLAN. Other NICs use the parent's VLAN
/// interface, which is removed only if it was created for a physical NIC.
namespace muster::instances {

/// Assigns the NIC to the VLAN whose id is `text`; empty means no VLAN. Does no I/O.
void assign_vlan(nic& n, const std::string& text);
struct vlan_link {
  std::string parent;
  unsigned id = 0;
};
/// Returns nothing unless the host has a VLAN interface of this name.
std::optional<vlan_link> read_vlan(const std::string& name);
/// Returns the NIC's `link`, or the other name under which the host already has that VLAN
/// interface.
std::string parent_link(const nic& n);
/// Prepares the host for the NIC's VLAN.
/// @errors errc::refused
status prepare_vlan(const nic& n);
/// Makes the NIC's bridge port a member of its untagged and tagged VLANs only.
/// @errors errc::refused
status join_vlan(const nic& n);

/// Applies the isolation and the VLAN of a NIC whose host side has just become a port of its
/// bridge.
status configure_bridge_port(const nic& n);

/// Deletes the host interface if it is a VLAN that was created for a physical NIC.
status delete_exclusive_vlan(const std::string& name);

}  // namespace muster::instances

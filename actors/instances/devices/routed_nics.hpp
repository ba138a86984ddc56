#pragma once
#include "actors/instances/container.hpp"

#include <sys/types.h>

/// NICs whose traffic is routed, which liblxc cannot create: those on an overlay network, whose
/// host side is in the network's router, and those of `nictype=routed`. For the helper process.
namespace muster::instances {

bool is_routed_nic(const nic& n);
/// Checks that the NIC's values parse and that its network exists on this member.
/// @errors errc::bad_request, errc::unavailable
status check_routed_nic(const container& c, const nic& n);
/// Creates a container's veth pair with its addresses and routes, replacing that of an earlier run.
status create_routed_nic(const container& c, const nic& n, pid_t init);
/// Configures and routes the tap interface of a virtual machine.
status route_to_tap(const container& c, const nic& n);
/// Applies a new MTU, IPv6 address or gateway MAC address to a container's overlay NIC.
status update_overlay_nic(const container& c, const nic& was, const nic& n, pid_t init);

/// Returns a line "proxy ADDRESS dev PARENT" for each address that the host answers for on the
/// NIC's parent. These neighbour entries outlive the NIC's interface.
std::string proxy_entries_of(const nic& n);
/// Removes the entries of such lines. Words before "proxy" and after the parent are ignored,
/// because earlier releases stored the lines as commands.
status remove_proxy_entries(const std::string& lines);

}  // namespace muster::instances

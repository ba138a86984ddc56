#pragma once
#include "schemas/box/container.hpp"

#include <sys/types.h>

/// Sets up the NICs whose traffic is routed, which liblxc cannot create: NICs on an overlay
/// network, whose host side is in the network's router, and NICs of `nictype=routed`. Runs in the
/// helper process (muster-box).
namespace muster::instances {

bool is_routed_nic(const nic& n);
/// Checks that the NIC's values parse and that its network exists on this member.
/// @errors errc::bad_request, errc::unavailable
status check_routed_nic(const container& c, const nic& n);
/// Checks that no other host on the parent's network uses an address of a NIC of `nictype=routed`.
/// @errors errc::refused
status probe_neighbours(const nic& n);
/// Brings the host-side interface up again, and restores the routes that it lost when it went down.
status reconnect_routed_nic(const container& c, const nic& n);
/// Creates a container's veth pair with its addresses and routes. Replaces a pair that is left from
/// an earlier run.
status create_routed_nic(const container& c, const nic& n, pid_t init);
/// Configures and routes the tap interface of a virtual machine.
status route_to_tap(const container& c, const nic& n);
/// Applies a new MTU, IPv6 address or gateway MAC address to a container's overlay NIC.
status update_overlay_nic(const container& c, const nic& was, const nic& n, pid_t init);

/// Returns a line "proxy ADDRESS dev PARENT" for each address of the NIC for which the host answers
/// ARP or NDP requests on the parent interface. These neighbour entries outlive the NIC's
/// interface.
std::string proxy_entries_of(const nic& n);
/// Removes the proxy neighbour entries that `lines` lists in the format of `proxy_entries_of`.
/// Words before "proxy" and after the parent are ignored, because earlier releases stored the lines
/// as commands.
status remove_proxy_entries(const std::string& lines);

}  // namespace muster::instances

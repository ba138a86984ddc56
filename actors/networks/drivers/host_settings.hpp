#pragma once
#include "schemas/basic/result.hpp"

/// Kernel settings that count for the whole host, and the mark of this member's interfaces.
namespace muster::networks {

/// The alias of the bridges and uplinks of this member. Several members can share a host.
std::string interface_mark(const std::string& data_dir);

status enable_ipv4_forwarding();
/// The kernel forwards IPv6 for the whole host or not at all. Interfaces that accepted router
/// advertisements keep doing so.
status enable_ipv6_forwarding();
bool forwards_ipv6();
/// Makes it possible to pass bridged packets to the firewall, without doing so for other bridges.
status load_bridge_netfilter();

}  // namespace muster::networks

#pragma once
#include "schemas/basic/result.hpp"

/// Kernel settings that apply to the whole host, and the mark of this member's interfaces.
namespace muster::networks {

/// Returns the alias of this member's bridges and uplinks. Several members can share a host.
std::string interface_mark(const std::string& data_dir);

status enable_ipv4_forwarding();
/// Enables IPv6 forwarding, which the kernel supports only for the whole host. Interfaces that
/// accepted router advertisements keep doing so.
status enable_ipv6_forwarding();
bool forwards_ipv6();
/// Makes it possible to pass bridged packets to the firewall, without doing so for other bridges.
status load_bridge_netfilter();

}  // namespace muster::networks

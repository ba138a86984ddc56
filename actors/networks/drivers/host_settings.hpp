#pragma once
#include "schemas/basic/result.hpp"

/// Kernel settings that apply to the whole host, and the interface alias (ifalias) that marks the
/// interfaces which this member created.
namespace muster::networks {

/// Returns the interface alias that marks a bridge or uplink as this member's. It differs between
/// members, because several members can share a host.
std::string interface_mark(const std::string& data_dir);

status enable_ipv4_forwarding();
/// Enables IPv6 forwarding, which the kernel supports only for the whole host. Interfaces that
/// accepted router advertisements keep doing so.
status enable_ipv6_forwarding();
bool forwards_ipv6();
/// Loads the kernel module br_netfilter, so that single bridges can pass their packets to the
/// firewall. Leaves that disabled for all other bridges.
status load_bridge_netfilter();

}  // namespace muster::networks

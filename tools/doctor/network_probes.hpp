#pragma once
#include "tools/doctor/facts.hpp"

namespace muster::doctor {

/// Tests whether musterd could listen at HOST:PORT or INTERFACE:PORT, by binding without listening.
port_facts probe_free_port(const std::string& address, bool may_be_wildcard);
/// Returns the address of the interface that `host` names, IPv4 first; else `host` itself.
std::string address_of_interface(const std::string& host);
/// Tests whether the server with this certificate answers at its own address.
port_facts probe_served_port(const std::string& address, const std::string& fingerprint);
/// Asks a member's API for its time, without credentials, and measures the path MTU with ping.
/// @param needed_mtu the largest packet size to try
peer_facts probe_peer(const std::string& name, const std::string& address,
                      const std::string& fingerprint, unsigned needed_mtu);

}  // namespace muster::doctor

#pragma once
#include "actors/host/net/programs.hpp"
#include "schemas/net/network_config.hpp"

#include <map>

/// The interfaces that muster creates as ports of a bridge.
namespace muster::networks {

/// The arguments of `ip link add` for each interface.
using port_definitions = std::map<net::interface_name, host_net::arguments>;

/// Returns the tunnels and VLAN interfaces that a bridge's configuration defines.
/// @errors errc::refused
result<port_definitions> defined_ports(const std::string& bridge,
                                       const net::network_config& config);

/// Creates, replaces or deletes the interface, so that it matches its definition. An interface
/// without the mark is never deleted.
/// @param mark identifies the member and the bridge in the interface's alias
status reconcile_created_port(const std::string& mark, const net::interface_name& name,
                              const port_definitions& wanted);

}  // namespace muster::networks

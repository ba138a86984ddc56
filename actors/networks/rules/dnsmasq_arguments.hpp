#pragma once
#include "actors/networks/rules/network_model.hpp"

/// The arguments and the hosts file of a network's dnsmasq. Does no I/O.
namespace muster::networks {

/// Returns the arguments of a bridge's dnsmasq; empty if the bridge needs none.
std::vector<std::string> bridge_dnsmasq_arguments(const net::interface_name& bridge,
                                                  const net::network_config& config);
std::vector<std::string> router_dnsmasq_arguments(const net::network_config& config);
/// Returns the names of an overlay network's gateway and instances, in the format of /etc/hosts.
std::string overlay_names(const network_model& model);

/// The default MTU of an overlay network: the payload that fits into a 1500-byte tunnel packet over
/// IPv4 or IPv6.
constexpr unsigned default_overlay_mtu = 1430;

/// Returns the arguments with which an overlay router's dnsmasq asks the name servers of the uplink
/// network.
std::vector<std::string> uplink_dnsmasq_arguments(const network_model& model);

}  // namespace muster::networks

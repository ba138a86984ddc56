#pragma once
#include "actors/networks/rules/network_model.hpp"

#include <chrono>

/// The firewall rules and routes on the way between overlay networks and an uplink network: see
/// uplinks/edge.hpp. Does no I/O.
namespace muster::networks {

/// Returns the rules for source NAT in the router of an overlay network that has an uplink network.
std::string uplink_nat_rules(const network_model& model);
/// Returns the further chains of such a router.
std::string uplink_router_chains(const network_model& model);

/// Returns the destinations that the edge routes to the network. The value tells whether the
/// gateway answers ARP or NDP requests for the destination.
std::map<net::prefix, bool> edge_destinations(const network_model& model);

/// Returns the commands that create the table "inet edge".
std::string edge_rules();

/// Returns the commands that limit proxy ARP to `answered`, and give the edge's own ARP requests a
/// source address that neighbours accept.
std::string arp_rules(const std::vector<net::range>& answered, std::optional<net::address> source);

// The table "netdev lease" lets frames pass the port only while a ticket is active. The kernel
// deletes a ticket when its lifetime is over.
std::string closed_port_rules();
std::string ticket_creation(std::uint32_t ticket, std::chrono::milliseconds lifetime);
/// @param ticket unset: frames pass without a time limit
std::string ticket_activation(std::optional<std::uint32_t> ticket);

}  // namespace muster::networks

#pragma once
#include "actors/host/net/links.hpp"
#include "actors/networks/rules/router_routes.hpp"

/// Sets up the router of an overlay network, which is a network namespace on each member. Each NIC
/// has its own veth pair to the router and sees an ordinary subnet, because the router answers all
/// ARP requests. So every packet is routed, and passes the router's firewall.
namespace muster::networks {

struct overlay_router {
  const std::string& data_dir;
  const network_model& model;
  host_net::netns space;
};

/// Enables forwarding and sets up the interface "gw0" with the gateway's addresses.
status reconcile_gateway(const overlay_router& router);
/// Sets up the veth pair "out0" to the host, with its addresses. Deletes the pair if the network
/// has no uplink.
status reconcile_uplink(const overlay_router& router);
/// Sets up the host's routes into the uplink. A route that muster did not add is never replaced.
status reconcile_host_routes(const overlay_router& router);
/// Connects "out0" to the edge of the network's uplink, instead of the host, and sets up the edge's
/// routes.
status reconcile_edge(const overlay_router& router);
/// Removes the edges to which no router is connected.
status remove_unused_edges(const std::string& data_dir);

/// Sets up the veth pairs and routes to the routers of the network's peers.
status reconcile_peers(const overlay_router& router);

status enable_routing(const host_net::netns& space);

/// Brings one end of the veth pair "out0" up, and sets its addresses and its alias.
/// @param alias empty if this end needs no alias
status set_uplink_end(const host_net::netns& where, const std::string& name,
                      const std::vector<net::prefix>& wanted, const std::string& alias);

/// Sets up the VXLAN interface "tun0" and the entries for the other members. Deletes the interface
/// if there is no other member.
/// @param carrier the namespace that carries the tunnel's packets: the host's, or WireGuard's
status reconcile_tunnel(const overlay_router& router, const host_net::netns& carrier);
/// Deletes the VXLAN interface to the other members, unless its packets go through WireGuard.
status remove_plain_tunnel(const overlay_router& router);
/// Updates the router's routes.
/// @param applied the routes of the last call; updated by this call
status reconcile_routes(const overlay_router& router, std::set<host_net::route>& applied);

/// Adds the `ip` commands that give the interface exactly the addresses in `wanted`, apart from
/// those that the kernel assigns itself.
void set_addresses(host_net::batch& commands, const std::vector<host_net::link_address>& actual,
                   const host_net::link& on, const std::vector<net::prefix>& wanted,
                   const host_net::arguments& options = {});

}  // namespace muster::networks

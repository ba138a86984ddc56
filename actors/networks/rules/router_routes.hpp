#pragma once
#include "actors/host/net/routes.hpp"
#include "actors/networks/rules/network_model.hpp"
#include "actors/networks/rules/overlay_addresses.hpp"

/// Computes the routes of an overlay network's router, and their differences from the kernel's.
/// Does no I/O.
namespace muster::networks {

/// Protocol number that marks the routes that muster adds.
constexpr unsigned route_protocol = 186;

/// The interface indexes that routes refer to; 0 if the router does not have the interface.
struct router_links {
  unsigned uplink = 0;
  unsigned tunnel = 0;
};

/// Returns the members that this member has a tunnel to.
std::vector<const state::member_host*> tunnel_peers(const network_model& model);

/// Returns all routes of the router except those to this member's NICs, which are added together
/// with their interfaces.
std::vector<host_net::route> router_routes(const network_model& model, const uplink& link,
                                           const router_links& indexes, bool has_ipv6);

struct route_changes {
  std::vector<host_net::route> to_delete;
  std::vector<host_net::route> to_replace;
};
/// Returns the changes that turn the `actual` routes into the `wanted` routes.
/// @param is_of_nic whether a route leads to a NIC of this member. Such a route is replaced only by
/// a newly wanted route, one that is not in `applied`. An older wanted route may be outdated,
/// because an instance can arrive here before the local cluster state shows its move.
route_changes compare_routes(const std::vector<host_net::route>& actual,
                             const std::vector<host_net::route>& wanted,
                             const std::set<host_net::route>& applied,
                             const std::function<bool(const host_net::route&)>& is_of_nic);

}  // namespace muster::networks

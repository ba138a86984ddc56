#pragma once
#include "actors/state/networks/host_reports.hpp"
#include "actors/state/networks/port_mappings.hpp"

/// Checks that networks do not conflict with the addresses, routes and ports of the members. Does
/// no I/O.
namespace muster::state {

/// Returns why the members cannot route the subnet to a network; empty if they can.
std::string route_conflict(const std::vector<member_host>& hosts, const net::prefix& subnet);

/// Returns the addresses outside overlay networks that lead to the network: the subnets and routes
/// of a bridge or uplink, an overlay's subnets without NAT, and listen addresses. NICs are left
/// out.
std::vector<net::range> outside_ranges_of(const state_view& s, const network& row);
/// Returns the addresses that are routed to a NIC from outside its network; empty for other
/// devices.
std::vector<net::range> outside_ranges_of(const state_view& s, const instance& of,
                                          const string_map& device);

/// Checks the subnets and routes that a change adds to a network. @errors errc::bad_request
status check_subnets(const state_view& s, const network* old, const network& next);

/// Returns whether a forward or load balancer takes the DNS port of its overlay network's gateway.
bool hides_gateway_dns(const network& on, const published_address& published);
/// Checks the listen address and the ports that a change adds to a forward or load balancer.
/// @errors errc::bad_request, errc::conflict
status check_listen_address(const state_view& s, const network& on, const published_address* old,
                            const published_address& next);
/// Checks the host routes of a new or changed NIC, and the ports of a proxy device that uses NAT.
/// @errors errc::bad_request
status check_device_on_hosts(const state_view& s, const instance& of, const string_map& device);

}  // namespace muster::state

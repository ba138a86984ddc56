#pragma once
#include "actors/state/networks/host_reports.hpp"
#include "actors/state/networks/port_mappings.hpp"

/// Checks that networks do not conflict with the addresses, routes and ports of the members. Does
/// no I/O.
namespace muster::state {

/// Returns why the members cannot route the subnet to a network; empty if they can.
std::string route_conflict(const std::vector<member_host>& hosts, const net::prefix& subnet);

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

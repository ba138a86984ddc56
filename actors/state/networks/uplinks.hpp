#pragma once
#include "actors/state/transaction.hpp"
#include "schemas/net/uplink_config.hpp"

/// Relates overlay networks to their uplink networks, and allocates their outside addresses. An
/// uplink cannot be renamed or deleted while it is in use. Does no I/O.
namespace muster::state {

std::optional<network> uplink_network_of(const state_view& s, const network& overlay);
std::vector<network> overlays_on(const state_view& s, const network& uplink);

/// Returns the names of the existing uplinks that the networks of a project may use.
std::vector<std::string> allowed_uplinks(const state_view& s, project_id of);

/// Returns the MAC address that stands for a network on an uplink's link. Users cannot choose it.
net::mac_address outside_mac(const state_view& s, object_id network);

/// Returns the listen addresses of a network's forwards and load balancers that are not in its
/// subnets.
std::vector<net::prefix> external_listen_addresses(const state_view& s, const network& on);

/// Returns what an overlay network uses outside, apart from its outside addresses: subnets without
/// NAT, NAT addresses, listen addresses, and the external routes of NICs.
std::vector<net::prefix> external_prefixes(const state_view& s, const network& overlay);

/// Gives a new or changed overlay network its outside addresses. `next` must already have its id.
/// @errors errc::bad_request
status allocate_outside_addresses(const state_view& s, const network* old, network& next);

/// Returns the overlay networks that need other outside addresses after a change of their uplink,
/// with these addresses.
/// @errors errc::bad_request
result<std::vector<network>> readdressed_overlays(const state_view& s, const network& uplink);

}  // namespace muster::state

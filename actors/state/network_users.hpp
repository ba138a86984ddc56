#pragma once
#include "schemas/net/address.hpp"
#include "schemas/state_view.hpp"

/// Finds and validates the NICs that are connected to a network. Does no I/O.
namespace muster::state {

/// Calls `visit` once for each instance with a NIC on the network, and passes only the NICs on that
/// network. A NIC may name the network, or name a managed bridge as its parent.
void each_instance_on(const state_view& s, const network& on,
                      const std::function<void(const instance&, const device_map& nics)>& visit);

/// Returns whether a NIC on an overlay network has the address: leased, configured or derived from
/// its MAC address.
bool is_address_of_nic(const state_view& s, const network& on, const net::address& address);

/// Returns whether a NIC has ACLs or default actions of its own.
bool has_own_policy(const string_map& nic);

/// Checks the ACL and VLAN keys of a new or changed NIC, so that only ACLs that are enforced are
/// accepted, and that its IPv6 address is free. @errors errc::bad_request
status check_nic_on_network(const state_view& s, const instance& of, const string_map& nic);
/// Checks that a restricted client does not weaken the operator's ACLs of a shared network through
/// the keys of a NIC in an instance or a profile.
/// @errors errc::forbidden
status check_nic_policy_author(const state_view& s, const requestor& who, const object* old,
                               const object& next);
/// Checks that a change of a network leaves its NICs valid. @errors errc::bad_request
status check_nics_stay_valid(const state_view& s, const network& old, const network& next);

/// Returns the IPv4 and IPv6 routes of a NIC.
/// @param key_suffix ".routes" or ".routes.external"
std::vector<net::prefix> routes_of_nic(const string_map& nic, const char* key_suffix);

/// Returns whether the overlay network has a forward that listens at this address on its uplink.
bool is_forwarded_on_uplink(const state_view& s, const network& on, const net::address& address);

/// Returns whether the NICs of the project may have `limits.priority`.
bool may_prioritize_traffic(const state_view& s, project_id of);

}  // namespace muster::state

#pragma once
#include "schemas/net/address.hpp"
#include "schemas/state_view.hpp"

/// Checks that overlay networks use only the uplinks and external addresses that the operator has
/// given them. Does no I/O.
namespace muster::state {

/// Checks a new or changed network, which may have an uplink or be an uplink.
/// @param old null if the network is new
status check_uplink_relations(const state_view& s, const requestor& who, const network* old,
                              const network& next);

/// Checks the listen address of a new forward or load balancer.
status check_listener_on_uplink(const state_view& s, const network& on, const net::address& listen);

/// Checks a new or changed NIC whose network has an uplink or is an uplink.
/// @param before the instance's devices before the change
status check_nic_on_uplink(const state_view& s, const instance& of, const device_map& before,
                           const string_map& nic);

}  // namespace muster::state

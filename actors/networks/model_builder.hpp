#pragma once
#include "actors/networks/rules/network_model.hpp"

/// Builds the typed model of a network from the cluster state.
namespace muster::networks {

/// Returns the model of the network `row` as the member `self` has to configure it.
/// @param offline_backends the backends that load balancers must not use, each formatted by
/// `text_of(backend_check)`
/// @param still_plugged the host-side interfaces of previously isolated NICs that are still
/// attached. A NIC that was removed from the cluster state stays isolated, because it is unplugged
/// only later.
network_model build_model(const state_view& s, const network& row, member_id self,
                          const std::set<std::string>& offline_backends = {},
                          const std::set<std::string>& still_plugged = {});

/// Calls `visit` with each forward and load balancer of an overlay network that the hosts route.
/// `is_own` tells whether a listen address belongs to a member; ports are read only for such
/// addresses.
void each_listen_address(const state_view& s, const network& overlay,
                         const std::function<bool(const net::address&)>& is_own,
                         const std::function<void(const network_service&, bool is_own)>& visit);

/// Returns whether the instance's start must wait until the firewall rules of its networks cover
/// its NICs.
bool needs_rules_before_start(const state_view& s, const instance& row);

}  // namespace muster::networks

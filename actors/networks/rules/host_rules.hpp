#pragma once
#include "actors/networks/rules/network_model.hpp"

/// The host's firewall table for all overlay networks. Pure.
namespace muster::networks {

struct host_model {
  member_id self;
  std::vector<state::member_host> hosts;
  /// Forwards and load balancers at a member's own address: they take only their ports.
  std::vector<network_service> on_members;
  /// Forwards and load balancers at other addresses. Their traffic never reaches the host's
  /// services.
  std::vector<network_service> on_shared_addresses;
};

/// Returns chains that admit only members to the tunnel port, lead listen addresses to the uplinks,
/// and masquerade traffic that leaves by an uplink.
std::string host_chains(const host_model& model);

}  // namespace muster::networks

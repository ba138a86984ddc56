#pragma once
#include "actors/networks/rules/network_model.hpp"

/// The host's firewall table for all overlay networks. Does no I/O.
namespace muster::networks {

struct host_model {
  member_id self;
  std::vector<state::member_host> hosts;
  /// Forwards and load balancers that listen on a member's own address. Only their listed ports are
  /// redirected.
  std::vector<network_service> on_members;
  /// Forwards and load balancers whose listen address is not a member's own. Their traffic never
  /// reaches the host's services.
  std::vector<network_service> on_shared_addresses;
};

/// Returns the host's chains, which admit only members to the tunnel port, redirect listen
/// addresses to the routers' uplinks, and masquerade traffic that comes from an uplink.
std::string host_chains(const host_model& model);

}  // namespace muster::networks

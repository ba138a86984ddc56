#pragma once
#include "actors/host/net/netns.hpp"
#include "actors/networks/rules/network_model.hpp"

namespace muster::networks {

/// Deletes the connection tracking entries that still translate by a network's former forwards,
/// load balancers or NAT settings. An open TCP connection stays with its backend as long as its
/// listen port exists, so that a backend can finish its requests.
class stale_connections {
public:
  /// Deletes the stale entries. Call it after the model's rules were loaded. Cheap unless a
  /// translation has changed.
  /// @param where an overlay's router, or the host for a bridge
  status delete_stale(const host_net::netns& where, const network_model& model);

private:
  struct translations {
    std::vector<network_service> services;
    std::vector<std::pair<net::prefix, std::optional<net::address>>> nat;
    bool is_gateway = false;  ///< this member is the gateway of the uplink network
    bool operator==(const translations&) const = default;
  };
  std::optional<translations> applied_;
};

}  // namespace muster::networks

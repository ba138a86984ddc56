#pragma once
#include "actors/host/net/daemon_program.hpp"
#include "actors/networks/rules/overlay_addresses.hpp"

/// The dnsmasq of an overlay network runs in the router's namespace, where it cannot reach a
/// resolver that listens on the host's loopback interface. In that case a second dnsmasq on the
/// host's end of the uplink passes its queries on.
namespace muster::networks {

/// Returns whether the host's resolver is on the loopback interface and its upstream servers are
/// unknown.
bool needs_dns_relay();

class dns_relay {
public:
  explicit dns_relay(const std::string& directory);
  /// Starts or stops the relay. Returns the arguments by which the router's dnsmasq finds its
  /// upstream servers.
  /// @param link the network's uplink; unset if it has none
  result<host_net::arguments> reconcile(const std::optional<uplink>& link) const;
  status stop() const { return program_.stop(); }

private:
  std::string pid_file_;
  host_net::daemon_program program_;
};

}  // namespace muster::networks

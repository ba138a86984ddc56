#pragma once
#include "schemas/net/address.hpp"
#include "schemas/net/ports.hpp"
#include "schemas/state_view.hpp"

/// The members' host reports in the cluster state, as typed values. Pure.
namespace muster::state {

/// A socket that a service of the host, or muster itself, listens at.
struct host_listener {
  net::transport protocol = net::transport::tcp;
  std::optional<net::address> address;  ///< not set: all addresses
  unsigned port = 0;
  std::string use;  ///< for messages: "the API" and so on
};

struct member_host {
  member_id id;
  std::string name;
  bool is_chassis = false;  ///< the member has the role ovn-chassis
  bool is_offline = false;
  /// The end of the member's tunnels. Not set: its address is a host name that it has not resolved.
  std::optional<net::address> tunnel_address;
  unsigned port = 0;                   ///< TCP for the API, UDP for tunnels; 0: the member has none
  std::vector<net::prefix> addresses;  ///< the tunnel address is always among them
  std::vector<net::prefix> routes;
  std::vector<net::address> gateways;
  std::vector<host_listener> listeners;
  std::vector<net::address> shared_addresses;

  [[nodiscard]] bool has_address(const net::address& one) const;
  [[nodiscard]] unsigned wireguard_port() const;
};

std::vector<member_host> member_hosts(const state_view& s);
/// Returns the host part of "host:port", without brackets.
std::string host_part(const std::string& address);
/// Formats a listening socket as a host report lists it.
std::string listener_text(net::transport protocol, const net::address& address, unsigned port);

/// The names of the online members that answer for a listen address: its owner, or the members
/// that keepalived has assigned it to.
std::vector<std::string> members_serving(const std::vector<member_host>& hosts,
                                         const net::address& listen);

}  // namespace muster::state

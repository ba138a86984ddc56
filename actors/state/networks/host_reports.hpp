#pragma once
#include "schemas/net/address.hpp"
#include "schemas/net/ports.hpp"
#include "schemas/state_view.hpp"

/// The addresses, routes and listening ports that each member has reported about its host, read
/// from the cluster state as typed values. Does no I/O.
namespace muster::state {

/// A listening socket of a service on the host, or of muster itself.
struct host_listener {
  net::transport protocol = net::transport::tcp;
  std::optional<net::address> address;  ///< unset if the socket listens on all addresses
  unsigned port = 0;
  std::string use;  ///< what the socket is for, in messages: "the API" and so on
};

struct member_host {
  member_id id;
  std::string name;
  bool is_chassis = false;  ///< the member has the role ovn-chassis
  bool is_offline = false;
  /// The local address of the member's tunnels. Unset if the member's address is a host name that
  /// the member has not resolved.
  std::optional<net::address> tunnel_address;
  bool is_witness =
      false;  ///< its addresses are reserved, but it has no tunnels and serves no network
  /// The member's TCP port for the API and UDP port for tunnels; 0 if it has none.
  unsigned port = 0;
  /// The host's addresses, which always include the tunnel address.
  std::vector<net::prefix> addresses;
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

/// Returns the names of the online members that answer for a listen address: the member that owns
/// the address, or the members that keepalived has assigned it to.
std::vector<std::string> members_serving(const std::vector<member_host>& hosts,
                                         const net::address& listen);

}  // namespace muster::state

#pragma once
#include "schemas/net/bgp_config.hpp"
#include "schemas/state_view.hpp"

/// The settings of a member's BGP speaker, and the texts that BIRD reads and prints. Does no I/O.
namespace muster::networks {

struct bgp_route {
  std::optional<net::address> next_hop;  ///< unset: the local address of each session
  std::string owner;                     ///< the URL of the object that the route belongs to
};
using bgp_routes = std::map<net::prefix, bgp_route>;

struct bgp_speaker {
  std::optional<net::address> address;  ///< unset: all addresses
  unsigned port = net::bgp_port;
  std::uint32_t asn = 0;
  net::address router_id;
  std::vector<net::bgp_peer> peers;   ///< empty if the member does not speak BGP
  std::vector<std::string> problems;  ///< sentences about settings that have no effect
  std::map<std::string, net::address>
      link_addresses;           ///< the own address on the interface of each unnumbered peer
  bool is_last_resort = false;  ///< the routers are to prefer the routes of other members
};

bgp_speaker bgp_speaker_of(const state_view& s, member_id self);

std::string bird_config(const bgp_speaker& speaker, const bgp_routes& routes);

/// Returns a sentence about a route that no session can announce; empty if there is no such route.
std::string unannounced_route(const bgp_speaker& speaker, const bgp_routes& routes);

struct bgp_session {
  net::bgp_peer peer;
  std::string state;   ///< a state of RFC 4271, such as "Established"
  std::string reason;  ///< the last error

  [[nodiscard]] bool is_established() const { return state == "Established"; }
};

/// @param protocols the output of BIRD's command `show protocols`
bgp_session parse_session(const net::bgp_peer& peer, const std::string& protocols);

}  // namespace muster::networks

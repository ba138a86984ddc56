#pragma once
#include "actors/host/net/netns.hpp"
#include "actors/host/net/programs.hpp"
#include "schemas/net/address.hpp"

/// Reads routes, next hops, policy rules and neighbour entries from the kernel.
namespace muster::host_net {

constexpr unsigned main_table = 254;
/// The protocol of routes that the kernel derives from addresses (RTPROT_KERNEL).
constexpr unsigned kernel_protocol = 2;

struct route {
  net::prefix destination;
  std::optional<net::address> gateway{};  ///< not set for a route that uses a `next_hop` object
  unsigned link_index = 0;  ///< the outgoing interface; 0 if `next_hop` or `is_unreachable` is set
  unsigned next_hop = 0;
  bool is_unreachable = false;  ///< true for the route types unreachable, blackhole and prohibit
  unsigned table = main_table;
  unsigned metric = 0;  ///< 0 means the default metric of the address family
  unsigned protocol = 0;
  auto operator<=>(const route&) const = default;
};

struct next_hop {
  unsigned id = 0;
  net::address gateway;
  auto operator<=>(const next_hop&) const = default;
};

/// A policy rule that selects a table by the packet's mark.
struct mark_rule {
  int family = 4;
  unsigned priority = 0;
  unsigned mark = 0;
  unsigned mask = 0;
  unsigned table = 0;
  auto operator<=>(const mark_rule&) const = default;
};

/// A permanent entry of the neighbour table, or of a VXLAN interface's forwarding database.
struct neighbour {
  unsigned link_index = 0;
  net::address address;
  net::mac_address hwaddr;
  auto operator<=>(const neighbour&) const = default;
};
struct tunnel_endpoint {
  neighbour remote;
  unsigned port = 0;  ///< the remote UDP port; 0 means the port of the VXLAN interface
  auto operator<=>(const tunnel_endpoint&) const = default;
};

/// Returns the routes of all tables, without local, broadcast and multicast routes.
result<std::vector<route>> routes(const netns& where);
result<std::vector<next_hop>> next_hops(const netns& where);
result<std::vector<mark_rule>> mark_rules(const netns& where);
result<std::vector<neighbour>> permanent_neighbours(const netns& where);
result<std::vector<tunnel_endpoint>> tunnel_endpoints(const netns& where);

/// Returns the arguments of `ip` for a route.
/// @param action "add", "replace" or "del"
/// @param link_name the name of the interface `link_index`
arguments route_command(const char* action, const route& what, const std::string& link_name = {});

}  // namespace muster::host_net

#pragma once
#include "schemas/net/network_config.hpp"

/// The settings of a physical network or a bridge in its role as the uplink of overlay networks.
/// Does no I/O.
namespace muster::net {

struct uplink_family {
  std::optional<prefix> gateway;  ///< the external router, with the length of the link's subnet
  std::vector<range> ranges;      ///< the outside addresses for overlay networks
  std::vector<prefix> routes;     ///< further subnets that overlay networks may use
  std::optional<mac_address> gateway_hwaddr{};
  bool operator==(const uplink_family&) const = default;
};

struct uplink_config {
  uplink_family ipv4;
  uplink_family ipv6;
  std::vector<address> name_servers;
  /// Whether ARP and NDP requests are answered for all external addresses of the overlay networks,
  /// and not only for their outside addresses.
  bool is_proxied = true;
  std::optional<unsigned> mtu;
  bool operator==(const uplink_config&) const = default;

  [[nodiscard]] const uplink_family& family(int number) const { return number == 4 ? ipv4 : ipv6; }
  [[nodiscard]] bool is_in_ranges(const address& one) const;
};

uplink_config parse_uplink_config(const string_map& config);

/// Returns whether the network is set up to give outside addresses to overlay networks.
bool is_uplink(const network& row);

/// These two functions parse a list of ranges, each in the form "FIRST-LAST".
std::optional<std::vector<range>> parse_ranges4(std::string_view text);
std::optional<std::vector<range>> parse_ranges6(std::string_view text);

}  // namespace muster::net

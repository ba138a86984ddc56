#pragma once
#include "schemas/net/address.hpp"
#include "schemas/net/names.hpp"
#include "schemas/spread_records.hpp"

/// The configuration of a bridge or overlay network as typed values. Validation of the keys uses
/// the same parsers, and the network drivers use only these typed values. Does no I/O.
namespace muster::net {

inline constexpr const char* isolation_key = "security.isolation";

/// Returns the key that holds an overlay network's address on its uplink network.
inline const char* outside_address_key(int family) {
  return family == 4 ? "volatile.network.ipv4.address" : "volatile.network.ipv6.address";
}

/// A route that DHCP announces.
struct dhcp_route {
  prefix destination;
  address gateway;
  bool operator==(const dhcp_route&) const = default;
};

/// A DHCP lease time.
struct lease_time {
  unsigned count = 1;  ///< the number of units; 0 means an infinite lease
  char unit = 'h';     ///< one of "smhdw": seconds, minutes, hours, days or weeks
  bool operator==(const lease_time&) const = default;
  static std::optional<lease_time> parse(std::string_view text);
  [[nodiscard]] std::string text() const;
};

/// The position of a bridge's NAT rule, relative to the NAT rules of other software.
enum class rule_order : unsigned char { unspecified, before, after };

/// A VLAN interface that `bridge.external_interfaces` defines as "NAME/PARENT/ID".
struct vlan_interface {
  interface_name name;
  interface_name parent;
  unsigned id = 0;
  bool operator==(const vlan_interface&) const = default;
};

struct external_ports {
  std::vector<interface_name> names;  ///< includes the names of `vlans`
  std::vector<vlan_interface> vlans;
};

/// A VXLAN or GRE tunnel of a bridge, parsed from the keys "tunnel.NAME.*".
struct bridge_tunnel {
  std::string name;
  bool is_gre = false;
  std::optional<address> local;
  std::optional<address> remote;  ///< unset: the tunnel sends to `group`
  address group;
  std::optional<interface_name> interface;
  unsigned id = 1;
  unsigned port = 0;  ///< 0 selects the kernel's default
  std::optional<unsigned> ttl;
  bool operator==(const bridge_tunnel&) const = default;
};

/// The settings of one address family, parsed from the keys "ipv4.*" or "ipv6.*".
struct family_config {
  std::optional<prefix> gateway;  ///< unset if the network does not use this address family
  bool has_nat = false;
  std::optional<address> nat_address;
  bool has_dhcp = true;
  bool is_routed = true;
  std::vector<prefix> routes;
  std::optional<address> outside_address{};  ///< an overlay network's address on its uplink network
  bool has_firewall = true;
  bool is_l3_only = false;
  rule_order nat_order = rule_order::unspecified;
  bool operator==(const family_config&) const = default;
};

enum class dns_mode : unsigned char { managed, dynamic, none };

struct network_config {
  family_config ipv4;
  family_config ipv6;
  std::vector<range> dhcp_ranges;
  std::vector<range> dhcp6_ranges;
  std::optional<address> dhcp_gateway;
  bool announces_gateway = true;
  std::vector<dhcp_route> dhcp_routes;
  lease_time dhcp_expiry;
  lease_time dhcp6_expiry;
  bool has_stateful_dhcp6 = false;
  bool advertises_router = true;
  bool snoops_multicast = true;
  std::optional<unsigned> mtu;
  std::optional<mac_address> hwaddr;
  std::vector<interface_name> external_interfaces;
  std::vector<vlan_interface> external_vlans;
  std::vector<bridge_tunnel> tunnels;
  bool serves_hosts_file = false;
  dns_name domain = *dns_name::parse("incus");
  dns_mode names = dns_mode::managed;
  std::vector<address> name_servers;
  std::vector<dns_name> search_domains;
  bool has_uplink = true;
  /// The name of an overlay network's uplink network. Empty if each host routes the traffic.
  std::string uplink_network;
  bool is_encrypted = false;
  std::string raw_dnsmasq;
  /// One message for each invalid stored value, which also says what is used in its place.
  std::vector<std::string> problems;
  bool operator==(const network_config&) const = default;

  [[nodiscard]] const family_config& family(int number) const { return number == 4 ? ipv4 : ipv6; }
  /// Returns the network's IPv4 and IPv6 subnets.
  [[nodiscard]] std::vector<prefix> subnets() const;
  [[nodiscard]] bool is_in_subnet(const address& one) const {
    const auto& gateway = family(one.family).gateway;
    return gateway && gateway->addresses().contains(one);
  }
};

/// Parses a network's configuration. Never fails: an invalid value that an earlier release accepted
/// affects only its own key.
network_config parse_network_config(const string_map& config);

/// Returns the destinations that each member's host routes to the network: its routed subnets, and
/// the additional routes of a bridge.
std::vector<prefix> host_routes_of(const network& row);

// Parsers of single values. Lists are separated by commas.
std::optional<prefix> parse_gateway4(std::string_view text);
std::optional<prefix> parse_gateway6(std::string_view text);
std::optional<address> parse_address4(std::string_view text);
std::optional<address> parse_address6(std::string_view text);
std::optional<std::vector<address>> parse_addresses(std::string_view text);
/// Parses a list of IPv4 ranges, each in the form "FIRST-LAST".
std::optional<std::vector<range>> parse_dhcp_ranges(std::string_view text);
/// Parses a list of "SUBNET,GATEWAY" pairs.
std::optional<std::vector<dhcp_route>> parse_dhcp_routes(std::string_view text);
/// Parses a list of addresses and of subnets without host bits. Refuses the default route.
std::optional<std::vector<prefix>> parse_routes(std::string_view text);
std::optional<std::vector<dns_name>> parse_dns_names(std::string_view text);
/// Parses a list of interface names that are separated by commas or spaces.
std::optional<std::vector<interface_name>> parse_interface_names(std::string_view text);
/// Parses a list like `parse_interface_names`, whose items may also be "NAME/PARENT/VLAN".
std::optional<external_ports> parse_external_ports(std::string_view text);
std::optional<address> parse_multicast_group(std::string_view text);
std::optional<unsigned> parse_tunnel_id(std::string_view text);
std::optional<unsigned> parse_tunnel_port(std::string_view text);
std::optional<unsigned> parse_ttl(std::string_view text);

/// Returns the value of a NIC's address key without the prefix lengths that it may contain.
std::string nic_address(const string_map& nic, const std::string& key);

/// Returns the addresses that DHCP assigns when `ipv4.dhcp.ranges` is not set.
range default_dhcp_range(const prefix& gateway);

}  // namespace muster::net

#pragma once
#include "schemas/net/address.hpp"
#include "schemas/net/ports.hpp"

#include <optional>
#include <string>
#include <vector>

/// A NIC as musterd passes it to muster-box. nic_text.hpp has the stored forms of its values.
namespace muster::instances {

enum class nic_type : unsigned char {
  none,
  veth,  ///< bridged or p2p
  macvlan,
  ipvlan,
  physical,
  overlay,  ///< on a network that spans all members: see tools/box/devices/routed_nics.hpp
  routed,
  last = routed
};

/// The mode of a macvlan or ipvlan NIC, or `isolated` for an isolated port of a bridge.
enum class nic_mode : unsigned char {
  unset,
  bridge,
  vepa,
  private_macvlan,
  passthru,
  l2,
  l3s,
  isolated,
  last = isolated
};

/// A set of IP versions.
struct family_set {
  bool has_v4 = false;
  bool has_v6 = false;
  bool operator==(const family_set&) const = default;
  [[nodiscard]] bool contains(int family) const { return family == 4 ? has_v4 : has_v6; }
  void insert(int family) { (family == 4 ? has_v4 : has_v6) = true; }
};

/// Limits the traffic in one direction. 0 means that a value is not set.
struct nic_rate {
  std::uint64_t rate = 0;    ///< bits per second
  std::uint64_t bucket = 0;  ///< the bits that may exceed `rate`
  std::uint64_t burst = 0;   ///< the bit rate at which they may
  bool operator==(const nic_rate&) const = default;
};

struct nic_vlan {
  std::string parent;
  /// Not set for a bridge port without an untagged VLAN. 0 stands for an invalid id.
  std::optional<unsigned> id{};
  bool operator==(const nic_vlan&) const = default;
};

/// The host's routing tables that get the routes to a NIC. If both are empty, the main table does.
struct host_tables {
  std::vector<unsigned> ids{};
  std::string vrf{};
  bool operator==(const host_tables&) const = default;
};

/// A setting that is configured automatically, has a static value, or is turned off.
template <class Value>
struct automatic_or {
  bool is_automatic = true;
  std::optional<Value> value{};
  bool operator==(const automatic_or&) const = default;
  [[nodiscard]] bool is_off() const { return !is_automatic && !value; }
};

/// A network interface of an instance.
struct nic {
  std::string device;
  std::string name;  ///< in the instance; empty for the first free name
  nic_type type = nic_type::none;
  std::string link;  ///< on the host
  std::string hwaddr;
  std::string host_name;  ///< of the host-side interface
  std::optional<unsigned> mtu{};
  std::optional<unsigned> queue{};  ///< length of the transmit queue
  nic_rate ingress{};               ///< what the instance receives
  nic_rate egress{};                ///< what the instance sends
  std::string filter{};  ///< what it may send on a bridge: see nic_filter.hpp; empty: anything
  std::string filter_label{};
  /// The addresses of an overlay, routed or ipvlan NIC.
  std::vector<net::address> ipv4{};
  std::vector<net::address> ipv6{};
  std::optional<net::mac_address> gate{};  ///< the MAC address of an overlay network's router
  std::vector<net::prefix> routes{};       ///< further subnets that are routed to the NIC
  std::optional<nic_vlan> vlan{};
  /// The IPv4 address and gateway of an application container, which has no DHCP client.
  std::optional<net::prefix> own{};
  std::optional<net::address> gateway{};
  /// `bridge.mtu` of the managed bridge, unless the NIC has an `mtu` itself.
  std::optional<unsigned> bridge_mtu{};
  nic_mode mode = nic_mode::unset;
  std::vector<net::address> host_addresses{};  ///< replace a routed NIC's default gateways
  family_set without_gateway{};                ///< the families that get no default route
  host_tables ipv4_tables{};
  host_tables ipv6_tables{};
  family_set unprobed{};  ///< the families without a neighbour probe
  std::vector<net::port_range> tagged_vlans{};
  std::optional<unsigned> priority{};  ///< of the packets that the instance sends
  std::string qdisc{};
  std::string qdisc_attachment{};  ///< "root", or else each queue of a tap has the `qdisc`
  /// The IPv6 address and gateway to configure in the instance.
  automatic_or<net::prefix> own6{};
  automatic_or<net::address> gateway6{};
  std::vector<net::prefix> ipvlan_addresses{};
  bool has_gvrp = false;
  bool is_connected = true;
  /// A configured value that musterd could not parse. muster-box refuses to create a routed or
  /// overlay NIC that has one; other NICs work without the value.
  std::string invalid_value{};
  bool operator==(const nic&) const = default;
};

}  // namespace muster::instances

#pragma once
#include "actors/host/net/netns.hpp"
#include "schemas/net/address.hpp"

/// Reads network interfaces and their addresses from the kernel.
namespace muster::host_net {

struct link {
  unsigned index = 0;
  std::string name;
  std::string kind;  ///< "bridge", "veth", "vxlan" and so on; empty for hardware
  std::string alias;
  unsigned master = 0;  ///< index of the bridge that the interface is a port of
  unsigned peer = 0;    ///< index of the other end of a veth pair, in the namespace of that end
  unsigned mtu = 0;
  unsigned queue_length = 0;
  std::optional<net::mac_address> hwaddr;
  bool is_up = false;
  bool has_carrier = false;
  bool is_loopback = false;
  /// For a bridge: whether bridged packets pass the firewall (nf_call_iptables).
  bool passes_bridged_to_firewall = false;
  bool filters_vlans = false;  ///< whether a bridge has VLAN filtering enabled
  unsigned default_vlan = 0;   ///< a bridge's default VLAN id (PVID)
  unsigned tag = 0;            ///< the VLAN id or the VXLAN network identifier
  unsigned tunnel_port = 0;    ///< the destination UDP port of a VXLAN interface
  std::optional<net::address> tunnel_source;
  unsigned tap_queues = 0;  ///< the number of queues of a multi-queue tap, including disabled ones
};

struct link_address {
  unsigned link_index = 0;
  net::prefix value;
};

result<std::vector<link>> links(const netns& where);
/// Returns the interface with this name, or nothing if it does not exist. Does not dump all
/// interfaces.
result<std::optional<link>> link_named(const netns& where, const std::string& name);
/// Returns the interface with that name, or null.
const link* find_link(const std::vector<link>& all, std::string_view name);
result<std::vector<link_address>> addresses(const netns& where);

}  // namespace muster::host_net

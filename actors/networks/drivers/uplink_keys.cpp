#include "actors/networks/drivers/uplink_keys.hpp"

#include "actors/networks/drivers/network_keys.hpp"
#include "schemas/net/bgp_config.hpp"
#include "schemas/net/uplink_config.hpp"

namespace muster::networks {

namespace {

using namespace key_columns;
using network_values::parses;

bool is_ingress_mode(std::string_view value) {
  return values::is_one_of(value, {"l2proxy", "routed"});
}

constexpr config_key shared_uplink_table[] = {
    {"ipv4.ovn.ranges",
     {"string", parses<net::parse_ranges4>},
     acts,
     harmless,
     denied,
     "Comma-separated ranges for the outside addresses of overlay networks, each as FIRST-LAST"},
    {"ipv6.ovn.ranges",
     {"string", parses<net::parse_ranges6>},
     acts,
     harmless,
     denied,
     "Comma-separated IPv6 ranges for overlay networks; if unset, their addresses are generated"},
    {"bgp.peers.NAME.address",
     {"string", parses<net::address::parse>},
     acts,
     harmless,
     denied,
     "Address of a BGP peer"},
    {"bgp.peers.NAME.interface", network_values::interface_name, acts, harmless, denied,
     "Point-to-point interface of an unnumbered session, instead of the peer's address"},
    {"bgp.peers.NAME.asn",
     {"integer", parses<net::parse_asn>},
     acts,
     harmless,
     denied,
     "AS number of the peer"},
    {"bgp.peers.NAME.holdtime",
     {"integer", parses<net::parse_hold_time>},
     acts,
     harmless,
     denied,
     "Hold time of the session in seconds, 3 to 65535",
     "180"},
    {"bgp.peers.NAME.password", values::any, acts, secret, denied,
     "TCP MD5 password of the session: up to 80 ASCII characters, without double quotes and "
     "backslashes"}};

constexpr config_key physical_uplink_table[] = {
    {"mtu", values::mtu, acts, harmless, denied,
     "MTU of NICs and of the uplink's traffic; for an uplink, at most the parent's MTU"},
    {"ipv4.gateway",
     {"string", parses<net::parse_gateway4>},
     acts,
     harmless,
     denied,
     "Address of the external router in CIDR notation"},
    {"ipv6.gateway",
     {"string", parses<net::parse_gateway6>},
     acts,
     harmless,
     denied,
     "IPv6 address of the external router in CIDR notation"},
    {"ipv4.gateway.hwaddr", values::mac, acts, harmless, denied,
     "MAC address of the IPv4 gateway; if unset, it is discovered"},
    {"ipv6.gateway.hwaddr", values::mac, acts, harmless, denied,
     "MAC address of the IPv6 gateway; if unset, it is discovered"},
    {"ipv4.routes", network_values::routes, acts, harmless, denied,
     "Comma-separated subnets that overlay networks may use outside"},
    {"ipv6.routes", network_values::routes, acts, harmless, denied,
     "Comma-separated IPv6 subnets that overlay networks may use outside"},
    {"dns.nameservers", network_values::addresses, acts, harmless, denied,
     "DNS servers that resolve external names for the overlay networks"},
    {"ovn.ingress_mode",
     {"string", is_ingress_mode},
     acts,
     harmless,
     denied,
     "l2proxy: answer ARP and NDP for all external addresses; routed: only for the outside "
     "addresses",
     "l2proxy"}};

constexpr config_key bridge_bgp_table[] = {
    {"bgp.ipv4.nexthop", network_values::address4, acts, harmless, denied,
     "Next hop of the bridge's IPv4 routes, instead of the session's local address"},
    {"bgp.ipv6.nexthop", network_values::address6, acts, harmless, denied,
     "Next hop of the bridge's IPv6 routes, instead of the session's local address"},
    {"bgp.ipv4.instances", values::flag, acts, harmless, denied,
     "Whether each member announces the IPv4 addresses of its running instances", "false"},
    {"bgp.ipv6.instances", values::flag, acts, harmless, denied,
     "Whether each member announces the IPv6 addresses of its running instances", "false"}};

std::vector<config_key> with_shared_uplink_keys(std::span<const config_key> own) {
  std::vector<config_key> all(own.begin(), own.end());
  all.insert(all.end(), std::begin(shared_uplink_table), std::end(shared_uplink_table));
  return all;
}

}  // namespace

std::vector<config_key> physical_uplink_keys() {
  return with_shared_uplink_keys(physical_uplink_table);
}

std::vector<config_key> bridge_uplink_keys() { return with_shared_uplink_keys(bridge_bgp_table); }

status check_uplink_ranges(const string_map& config) {
  const auto uplink = net::parse_uplink_config(config);
  const auto bridge = net::parse_network_config(config);
  auto dhcp = bridge.dhcp_ranges;
  if (dhcp.empty() && bridge.ipv4.gateway)
    dhcp.push_back(net::default_dhcp_range(*bridge.ipv4.gateway));
  if (!bridge.ipv4.has_dhcp) dhcp.clear();
  dhcp.insert(dhcp.end(), bridge.dhcp6_ranges.begin(), bridge.dhcp6_ranges.end());
  for (const int family : {4, 6}) {
    const auto& offer = uplink.family(family);
    const auto name = "ipv" + std::to_string(family);
    for (const auto& range : offer.ranges) {
      const auto subject = "The range " + range.text() + " in " + name + ".ovn.ranges ";
      if (!offer.gateway || !offer.gateway->addresses().contains(range))
        return fail(errc::bad_request,
                    subject + "must be within the subnet of " + name +
                        (config.contains(name + ".address") ? ".address" : ".gateway"));
      if (const auto use = net::reserved_use(range); !use.empty())
        return fail(errc::bad_request,
                    subject + "must not contain " + std::string(use) + " addresses");
      if (std::ranges::any_of(dhcp, [&](const net::range& one) { return one.overlaps(range); }))
        return fail(errc::bad_request, subject + "is also assigned by DHCP: set " + name +
                                           ".dhcp.ranges to other addresses");
    }
  }
  return ok();
}

bool is_recent_setting(std::string_view type, const std::string& key, const std::string& value) {
  if (value.empty()) return false;
  if (key.starts_with("tunnel.") ||
      values::is_one_of(key, {"dns.include_hosts", "gvrp", "ipv4.firewall", "ipv6.firewall",
                              "ipv4.l3only", "ipv6.l3only", "ipv4.nat.order", "ipv6.nat.order",
                              "ipv6.dhcp.expiry", "ipv6.dhcp.ranges", "mtu"}))
    return true;
  if (key == "bridge.external_interfaces") return value.find('/') != value.npos;
  if (key == "ipv4.dhcp.expiry") return value.find_first_of("hm") < value.size() - 1;
  if (type == "bridge" && key == "ipv4.dhcp.gateway") return value == "none";
  if (type == "ovn") return (key == "network" && value != "none") || key.starts_with("ipv6.dhcp");
  return find_key(type == "physical" ? physical_uplink_keys() : bridge_uplink_keys(), key) !=
         nullptr;
}

}  // namespace muster::networks

#include "actors/networks/drivers/network_keys.hpp"
#include "actors/networks/drivers/uplink_keys.hpp"
#include "schemas/net/uplink_config.hpp"

namespace muster::networks {

namespace {

bool is_native(std::string_view v) { return v == "native"; }
bool is_rule_order(std::string_view v) { return v == "before" || v == "after"; }
bool is_tunnel_protocol(std::string_view v) { return v == "vxlan" || v == "gre"; }
bool is_options(std::string_view v) { return v.size() <= 16384; }
bool is_dns_mode(std::string_view v) { return v == "managed" || v == "dynamic" || v == "none"; }

using namespace key_columns;
constexpr config_key bridge_key_table[] = {
    {"ipv4.address", network_values::gateway4, acts, harmless, denied,
     "Address of the bridge in CIDR notation, auto or none", "auto"},
    {"ipv4.nat", values::flag, acts, harmless, denied,
     "Whether outbound traffic uses NAT; set to true if the network is created with the address "
     "auto",
     "false"},
    {"ipv4.dhcp", values::flag, acts, harmless, denied, "Whether instances get addresses by DHCP",
     "true"},
    {"ipv4.dhcp.gateway", network_values::dhcp_gateway, acts, harmless, denied,
     "Gateway that DHCP announces instead of the bridge; none announces no gateway"},
    {"ipv4.dhcp.ranges", network_values::dhcp_ranges, acts, harmless, denied,
     "Comma-separated address ranges for DHCP, each as FIRST-LAST"},
    {"ipv4.dhcp.routes", network_values::dhcp_routes, acts, harmless, denied,
     "Additional routes that DHCP announces: comma-separated SUBNET,GATEWAY pairs"},
    {"ipv4.dhcp.expiry", network_values::lease_time, acts, harmless, denied,
     "DHCP lease time: a number with s, m, h, d or w, or infinite", "1h"},
    {"ipv6.address", network_values::gateway6, acts, harmless, denied,
     "Address of the bridge in CIDR notation, auto or none", "none"},
    {"ipv6.dhcp", values::flag, acts, harmless, denied, "Whether DHCPv6 announces the name servers",
     "true"},
    {"ipv6.ra", values::flag, acts, harmless, denied, "Whether IPv6 router advertisements are sent",
     "true"},
    {"ipv6.nat", values::flag, acts, harmless, denied,
     "Whether outbound traffic uses NAT; set to true if the network is created with the address "
     "auto",
     "false"},
    {"bridge.mtu", values::mtu, acts, harmless, denied, "MTU; with tunnels, the default is 1400",
     "1500"},
    {"bridge.multicast_snooping", values::flag, acts, harmless, denied,
     "Whether multicast goes only to the ports that have joined its group", "true"},
    {"bridge.hwaddr", values::mac, acts, harmless, denied, "MAC address"},
    {"bridge.external_interfaces", network_values::interface_names, acts, harmless, denied,
     "Host interfaces to add to the bridge as ports; NAME/PARENT/VLAN creates a VLAN interface"},
    {"dns.domain", network_values::dns_name, acts, harmless, denied,
     "DNS domain of the network's instances", "incus"},
    {"dns.mode",
     {"string", is_dns_mode},
     acts,
     harmless,
     denied,
     "DNS registration: managed (instance names), dynamic (the host names that DHCP clients send) "
     "or none",
     "managed"},
    {"dns.nameservers", network_values::addresses, acts, harmless, denied,
     "DNS servers that are announced instead of the bridge"},
    {"dns.search", network_values::dns_names, acts, harmless, denied, "Search domains"},
    {"ipv4.nat.address", network_values::address4, acts, harmless, denied,
     "Source address for outbound NAT"},
    {"ipv6.nat.address", network_values::address6, acts, harmless, denied,
     "IPv6 source address for outbound NAT"},
    {"ipv4.routes", network_values::routes, acts, harmless, denied,
     "Additional comma-separated subnets to route to the bridge, such as 198.51.100.0/24"},
    {"ipv6.routes", network_values::routes, acts, harmless, denied,
     "Additional comma-separated IPv6 subnets to route to the bridge"},
    {"bridge.driver",
     {"string", is_native},
     acts,
     harmless,
     denied,
     "native: the kernel's own",
     "native"},
    {"ipv4.routing", values::flag, acts, harmless, denied,
     "Whether IPv4 traffic is routed into and out of the bridge", "true"},
    {"ipv6.routing", values::flag, acts, harmless, denied,
     "Whether IPv6 traffic is routed into and out of the bridge", "true"},
    {"ipv6.dhcp.stateful", values::flag, acts, harmless, denied,
     "Whether DHCPv6 also assigns addresses", "false"},
    {"ipv6.dhcp.ranges",
     {"string", network_values::parses<net::parse_ranges6>},
     acts,
     harmless,
     denied,
     "Comma-separated address ranges for stateful DHCPv6, each as FIRST-LAST"},
    {"ipv6.dhcp.expiry", network_values::lease_time, acts, harmless, denied,
     "Lease time of stateful DHCPv6", "1h"},
    {"ipv4.firewall", values::flag, acts, harmless, denied,
     "Whether to add the rules that enforce ipv4.routing=false; NAT, ACLs and isolation always "
     "apply",
     "true"},
    {"ipv6.firewall", values::flag, acts, harmless, denied,
     "Whether to add the rules that enforce ipv6.routing=false; NAT, ACLs and isolation always "
     "apply",
     "true"},
    {"ipv4.nat.order",
     {"string", is_rule_order},
     acts,
     harmless,
     denied,
     "Whether NAT applies before or after the NAT rules of other software"},
    {"ipv6.nat.order",
     {"string", is_rule_order},
     acts,
     harmless,
     denied,
     "Whether NAT applies before or after the NAT rules of other software"},
    {"dns.include_hosts", values::flag, acts, harmless, denied,
     "Whether DNS serves the names in the host's /etc/hosts", "false"},
    {"tunnel.NAME.protocol",
     {"string", is_tunnel_protocol},
     acts,
     harmless,
     denied,
     "Protocol of a tunnel that is a port of the bridge: vxlan or gre"},
    {"tunnel.NAME.local",
     {"string", network_values::parses<net::address::parse>},
     acts,
     harmless,
     denied,
     "Local address of the tunnel"},
    {"tunnel.NAME.remote",
     {"string", network_values::parses<net::address::parse>},
     acts,
     harmless,
     denied,
     "Remote address of the tunnel; if unset, VXLAN uses multicast"},
    {"tunnel.NAME.group",
     {"string", network_values::parses<net::parse_multicast_group>},
     acts,
     harmless,
     denied,
     "Multicast group of a VXLAN tunnel",
     "239.0.0.1"},
    {"tunnel.NAME.interface", network_values::interface_name, acts, harmless, denied,
     "Host interface of the tunnel; if unset, multicast uses that of the default route"},
    {"tunnel.NAME.id",
     {"integer", network_values::parses<net::parse_tunnel_id>},
     acts,
     harmless,
     denied,
     "VXLAN network identifier",
     "1"},
    {"tunnel.NAME.port",
     {"integer", network_values::parses<net::parse_tunnel_port>},
     acts,
     harmless,
     denied,
     "UDP port of a VXLAN tunnel",
     "8472"},
    {"tunnel.NAME.ttl",
     {"integer", network_values::parses<net::parse_ttl>},
     acts,
     harmless,
     denied,
     "TTL of the tunnel's packets; the default for multicast is 1"},
    {"raw.dnsmasq",
     {"string", is_options},
     acts,
     secret,
     denied,
     "Additional lines for the dnsmasq configuration"}};

}  // namespace

std::vector<config_key> bridge_keys() {
  std::vector<config_key> all(std::begin(bridge_key_table), std::end(bridge_key_table));
  for (const auto& key : common_network_keys()) all.push_back(key);
  for (const auto& key : bridge_uplink_keys()) all.push_back(key);
  return all;
}

status check_bridge(const string_map& before, const string_map& config) {
  constexpr unsigned ipv6_mtu_min = 1280;
  const auto old = net::parse_network_config(before);
  const auto next = net::parse_network_config(config);
  if ((old.mtu != next.mtu || old.ipv6.gateway != next.ipv6.gateway) && next.ipv6.gateway &&
      next.mtu.value_or(ipv6_mtu_min) < ipv6_mtu_min)
    return fail(errc::bad_request, "The minimum MTU for an IPv6 network is 1280");
  for (const auto& range : next.dhcp6_ranges)
    if (!next.ipv6.gateway || !next.ipv6.gateway->addresses().contains(range))
      return fail(errc::bad_request,
                  "The range " + range.text() +
                      " in ipv6.dhcp.ranges must be within the subnet of ipv6.address");
  for (const auto& tunnel : next.tunnels) {
    const auto stem = "tunnel." + tunnel.name;
    if (!net::interface_name::parse(tunnel.name))
      return fail(errc::bad_request, "Invalid name in " + stem + ": use a few letters and digits");
    for (const char* key : {".group", ".id", ".port"})
      if (tunnel.is_gre && !value_in(config, stem + key).empty())
        return fail(errc::bad_request, stem + key + " needs the protocol vxlan");
  }
  MUSTER_TRY(check_uplink_ranges(config));
  return check_dhcp(before, config);
}

void fill_bridge_defaults(const state_view& state, string_map& config,
                          const keeper::random_source& random) {
  if (auto& v6 = config["ipv6.address"]; v6.empty()) v6 = "none";
  choose_subnets(state, config, random);
}

}  // namespace muster::networks

#include "actors/networks/drivers/network_keys.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/relations/identities.hpp"
#include "schemas/relations/mac_patterns.hpp"
#include "schemas/tunnel_keys.hpp"

namespace muster::networks {

namespace {

/// The default MTU: the payload that fits into a 1500-byte tunnel packet over IPv4 or IPv6.
constexpr const char* usual_mtu = "1430";
constexpr const char* encrypted_mtu = "1350";

bool is_mtu_of_tunnel(std::string_view v) {
  constexpr std::uint64_t least = 1280;
  constexpr std::uint64_t most = 16384;
  return units::number(v, most).value_or(0) >= least;
}
bool is_name_mode(std::string_view v) { return values::is_one_of(v, {"managed", "none"}); }

using namespace key_columns;
constexpr config_key ovn_table[] = {
    {"network", network_values::interface_name, acts, harmless, guarded,
     "Uplink network, or none to block outbound traffic. If unset, each member routes outbound "
     "traffic by its own routing table. A new network gets the project's uplink if there is "
     "exactly one"},
    {"ipv4.nat.address", network_values::address4, acts, harmless, guarded,
     "Source address for NAT on the uplink network, instead of the outside address"},
    {"ipv6.nat.address", network_values::address6, acts, harmless, guarded,
     "IPv6 source address for NAT on the uplink network, instead of the outside address"},
    {"ipv4.address", network_values::gateway4, acts, harmless, allowed,
     "Address of the gateway in CIDR notation, auto or none", "auto"},
    {"ipv4.dhcp", values::flag, acts, harmless, allowed,
     "Whether instances get their addresses by DHCP", "true"},
    {"ipv4.dhcp.expiry", network_values::lease_time, acts, harmless, allowed, "DHCP lease time",
     "1h"},
    {"ipv4.dhcp.gateway", network_values::dhcp_gateway, acts, harmless, allowed,
     "Gateway that DHCP announces instead of the router; none announces no gateway"},
    {"ipv4.dhcp.ranges", network_values::dhcp_ranges, acts, harmless, allowed,
     "Comma-separated address ranges for instances, each as FIRST-LAST"},
    {"ipv4.dhcp.routes", network_values::dhcp_routes, acts, harmless, allowed,
     "Additional routes that DHCP announces: comma-separated SUBNET,GATEWAY pairs"},
    {"ipv4.nat", values::flag, acts, harmless, allowed,
     "Whether outbound traffic uses NAT; set to true if the network is created with the address "
     "auto",
     "false"},
    {"ipv6.address", network_values::gateway6, acts, harmless, allowed,
     "Address of the gateway in CIDR notation, auto or none", "auto"},
    {"ipv6.dhcp", values::flag, acts, harmless, allowed,
     "Whether instances get their IPv6 configuration automatically", "true"},
    {"ipv6.dhcp.stateful", values::flag, acts, harmless, allowed,
     "Whether DHCPv6 assigns the addresses, instead of SLAAC", "false"},
    {"ipv4.l3only", values::flag, acts, harmless, allowed,
     "Whether instances get a single IPv4 address instead of the subnet's prefix length", "false"},
    {"ipv6.l3only", values::flag, acts, harmless, allowed,
     "Whether instances get a single IPv6 address instead of the subnet's prefix length", "false"},
    {"ipv6.ra", values::flag, acts, harmless, allowed,
     "Whether IPv6 router advertisements are sent", "true"},
    {"ipv6.nat", values::flag, acts, harmless, allowed,
     "Whether outbound traffic uses NAT; set to true if the network is created with the address "
     "auto",
     "false"},
    {"bridge.hwaddr", values::mac, acts, harmless, allowed, "MAC address of the gateway"},
    {"bridge.mtu",
     {"integer", is_mtu_of_tunnel},
     acts,
     harmless,
     allowed,
     "MTU of the links between members minus 70, or minus 150 with encryption",
     usual_mtu},
    {"dns.domain", network_values::dns_name, acts, harmless, allowed,
     "DNS domain of the network's instances", "incus"},
    {"dns.mode", {"string", is_name_mode}, acts, harmless, allowed, "none: no names", "managed"},
    {"dns.nameservers", network_values::addresses, acts, harmless, allowed,
     "DNS servers that are announced instead of the gateway"},
    {"dns.search", network_values::dns_names, acts, harmless, allowed, "Search domains"},
    {encryption_key, values::flag, acts, harmless, allowed,
     "Whether WireGuard encrypts the network's traffic between members", "false"}};

}  // namespace

std::vector<config_key> overlay_keys() {
  std::vector<config_key> all(std::begin(ovn_table), std::end(ovn_table));
  for (const auto& key : common_network_keys()) all.push_back(key);
  return all;
}

status check_overlay(const string_map& before, const string_map& config) {
  constexpr unsigned ipv6_length = 64;
  const auto next = net::parse_network_config(config);
  if (next.ipv6.gateway && next.ipv6.gateway->length != ipv6_length)
    return fail(errc::bad_request, "IPv6 subnet must be a /64");
  if (!next.ipv4.gateway && !next.dhcp_ranges.empty())
    return fail(errc::bad_request,
                R"("ipv4.dhcp.ranges" need "ipv4.address": change both together)");
  if (next.uplink_network.empty() && (next.ipv4.nat_address || next.ipv6.nat_address))
    return fail(errc::bad_request,
                R"(A NAT address needs an uplink network: set the key "network")");
  if (next.ipv6.is_l3_only && next.ipv6.has_dhcp && !next.has_stateful_dhcp6)
    return fail(errc::bad_request,
                "SLAAC cannot assign single addresses: set ipv6.dhcp.stateful=true together with "
                "ipv6.l3only");
  return check_dhcp(before, config);
}

void fill_overlay_defaults(const state_view& state, string_map& config,
                           const keeper::random_source& random) {
  choose_subnets(state, config, random);
  config.try_emplace("bridge.mtu",
                     units::is_true(value_in(config, encryption_key)) ? encrypted_mtu : usual_mtu);
  std::string digits;
  for (std::uint64_t bits = random(); digits.size() < 12; bits >>= 4)
    digits += "0123456789abcdef"[bits & 0xf];
  config.try_emplace("bridge.hwaddr", fill_mac_pattern(mac_pattern_for(state, {}), digits));
}

}  // namespace muster::networks

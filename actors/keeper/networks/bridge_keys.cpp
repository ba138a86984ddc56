#include "actors/keeper/networks/addresses.hpp"
#include "actors/keeper/networks/bridge.hpp"
#include "schemas/basic/ip_text.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/net/address.hpp"

#include <arpa/inet.h>
#include <cstdio>

/// The configuration of bridges. Pure.
namespace muster::keeper {

namespace {

/// As dnsmasq reads it.
bool is_lease_time(std::string_view v) {
  if (v == "infinite") return true;
  constexpr std::uint64_t most = 1U << 30;
  if (!v.empty() && std::string_view("smhdwSMHDW").find(v.back()) != v.npos) v.remove_suffix(1);
  return units::number(v, most).value_or(0) != 0;
}
bool is_address(std::string_view v) {
  return v == "auto" || v == "none" || (net::prefix::parse(v) && parse_subnet(std::string(v)));
}
bool is_address6(std::string_view v) {
  const auto parsed = net::prefix::parse(v);
  return v == "auto" || v == "none" || (parsed && !parsed->host.is_v4());
}
bool is_list(std::string_view v) {
  return v.size() <= 256 &&
         v.find_first_not_of(
             "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.-_:, ") ==
             std::string::npos;
}
bool is_ranges(std::string_view v) { return v.size() <= 256 && parse_ranges(std::string(v)); }
/// Subnets, each with its gateway behind it.
bool is_routes(std::string_view v) {
  const auto all = units::list(without_spaces(std::string(v)));
  for (std::size_t i = 0; i < all.size(); ++i) {
    const auto slash = std::min(all[i].find('/'), all[i].size());
    const bool is_subnet = slash != all[i].size() && units::number(all[i].substr(slash + 1), 32);
    if (!parse_address(all[i].substr(0, slash)) || is_subnet != (i % 2 == 0)) return false;
  }
  return all.size() % 2 == 0;
}
bool is_address4(std::string_view v) { return parse_address(std::string(v)).has_value(); }
bool is_ip_list(std::string_view v) {
  const auto all = units::list(without_spaces(std::string(v)));
  const auto is_ip = [](const std::string& one) {
    in6_addr bytes{};
    return is_address4(one) || ::inet_pton(AF_INET6, one.c_str(), &bytes) == 1;
  };
  return v.size() <= 256 && std::all_of(all.begin(), all.end(), is_ip);
}
bool is_one_address6(std::string_view v) {
  const auto one = ip_text::parse_one(v);
  return one && one->family == 6;
}
/// Not all there is: that would be the server's own way out.
bool is_range_list(std::string_view v) {
  const auto all = units::words(std::string(v));
  return v.size() <= 1024 && std::all_of(all.begin(), all.end(), [](const std::string& one) {
           return ip_text::parse(one) && one.find('-') == std::string::npos &&
                  !one.ends_with("/0") && ip_text::range_of(one) == one;
         });
}
bool is_native(std::string_view v) { return v == "native"; }
bool is_options(std::string_view v) { return v.size() <= 16384; }
bool is_dns_mode(std::string_view v) { return v == "managed" || v == "dynamic" || v == "none"; }

bool overlaps(const subnet& a, const subnet& b) {
  const auto mask = a.mask() & b.mask();
  return (a.address & mask) == (b.address & mask);
}

bool is_gateway_of(std::string_view v) { return v == "none" || is_address4(v); }

}  // namespace

bool network_values::is_address(std::string_view v) { return keeper::is_address(v); }
bool network_values::is_address6(std::string_view v) { return keeper::is_address6(v); }
bool network_values::is_ranges(std::string_view v) { return keeper::is_ranges(v); }
bool network_values::is_routes(std::string_view v) { return keeper::is_routes(v); }
bool network_values::is_gateway(std::string_view v) { return is_gateway_of(v); }
bool network_values::is_lease_time(std::string_view v) { return keeper::is_lease_time(v); }
bool network_values::is_list(std::string_view v) { return keeper::is_list(v); }
bool network_values::is_verdict(std::string_view v) {
  return values::is_one_of(v, {"allow", "allow-stateless", "drop", "reject"});
}
bool network_values::is_ip_list(std::string_view v) { return keeper::is_ip_list(v); }

/// A subnet that no network of the cluster has.
std::string free_subnet(const state_view& state, const any_number& chance) {
  for (;;) {
    const auto n = chance();
    const subnet net{10U << 24 | static_cast<unsigned>(n & 0xffff) << 8 | 1, 24};
    bool is_taken = false;
    for (const auto& row : state.all<network>())
      if (const auto at = row.config.find("ipv4.address"); at != row.config.end())
        if (const auto other = parse_subnet(at->second))
          is_taken = is_taken || overlaps(net, *other);
    if (!is_taken) return dotted(net.address) + "/24";
  }
}

/// Of those that anybody may use: nobody else has it by chance.
std::string private_subnet6(std::uint64_t chance) {
  char text[40];
  (void)std::snprintf(
      text, sizeof text, "fd42:%x:%x:%x::1/64", static_cast<unsigned>(chance & 0xffff),
      static_cast<unsigned>(chance >> 16 & 0xffff), static_cast<unsigned>(chance >> 32 & 0xffff));
  return text;
}

std::vector<config_key> rule_keys() {
  using namespace key_columns;
  return {{"security.acls",
           {"string", is_list},
           acts,
           harmless,
           allowed,
           "ACLs with rules for its containers"},
          {"security.acls.default.egress.action", network_values::verdict, acts, harmless, allowed,
           "What becomes of what no rule says anything about, on the way out", "reject"},
          {"security.acls.default.egress.logged", values::flag, acts, harmless, allowed,
           "Whether that is logged", "false"},
          {"security.acls.default.ingress.action", network_values::verdict, acts, harmless, allowed,
           "The same on the way in", "reject"},
          {"security.acls.default.ingress.logged", values::flag, acts, harmless, allowed,
           "Whether that is logged", "false"}};
}

std::vector<config_key> zone_keys() {
  using namespace key_columns;
  return {{"dns.zone.forward",
           {"string", is_list},
           acts,
           harmless,
           allowed,
           "Zones with names of its instances"},
          {"dns.zone.reverse.ipv4",
           {"string", is_list},
           acts,
           harmless,
           allowed,
           "Zone that leads from their IPv4 addresses to names"},
          {"dns.zone.reverse.ipv6",
           {"string", is_list},
           acts,
           harmless,
           allowed,
           "The same of IPv6 addresses"}};
}

namespace {

using namespace key_columns;
constexpr config_key bridge_table[] = {
    {"ipv4.address",
     {"string", is_address},
     acts,
     harmless,
     denied,
     "Address of the bridge with the length of its prefix, auto or none",
     "auto"},
    {"ipv4.nat", values::flag, acts, harmless, denied,
     "Whether NAT is used; a new network with the address auto has true", "false"},
    {"ipv4.dhcp", values::flag, acts, harmless, denied, "Whether instances get addresses by DHCP",
     "true"},
    {"ipv4.dhcp.gateway",
     {"string", is_address4},
     acts,
     harmless,
     denied,
     "Gateway, if it is not the bridge"},
    {"ipv4.dhcp.ranges",
     {"string", is_ranges},
     acts,
     harmless,
     denied,
     "Addresses that DHCP may give: FIRST-LAST, several with commas"},
    {"ipv4.dhcp.routes",
     {"string", is_routes},
     acts,
     harmless,
     denied,
     "Further routes that DHCP tells: SUBNET,GATEWAY, several with commas"},
    {"ipv4.dhcp.expiry",
     {"string", is_lease_time},
     acts,
     harmless,
     denied,
     "How long an address is lent: a number with s, m, h, d or w, or infinite",
     "1h"},
    {"ipv6.address",
     {"string", is_address6},
     acts,
     harmless,
     denied,
     "Address of the bridge with the length of its prefix, auto or none",
     "none"},
    {"ipv6.dhcp", values::flag, acts, harmless, denied, "Whether DHCPv6 tells the name servers",
     "true"},
    {"ipv6.nat", values::flag, acts, harmless, denied,
     "Whether NAT is used; a new network with the address auto has true", "false"},
    {"bridge.mtu", values::mtu, acts, harmless, denied, "MTU", "1500"},
    {"bridge.hwaddr", values::mac, acts, harmless, denied, "MAC address"},
    {"bridge.external_interfaces",
     {"string", is_list},
     acts,
     harmless,
     denied,
     "Interfaces of the server that are ports of the bridge"},
    {"dns.domain", values::plain, acts, harmless, denied, "Domain of its instances", "incus"},
    {"dns.mode",
     {"string", is_dns_mode},
     acts,
     harmless,
     denied,
     "managed: DNS knows instances by their names; dynamic: by those that they send; none: no "
     "DNS",
     "managed"},
    {"dns.nameservers",
     {"string", is_ip_list},
     acts,
     harmless,
     denied,
     "Name servers, if it is not the bridge"},
    {"dns.search", {"string", is_list}, acts, harmless, denied, "Search domains"},
    {"ipv4.nat.address",
     {"string", is_address4},
     acts,
     harmless,
     denied,
     "Address of the server that NAT uses"},
    {"ipv6.nat.address", {"string", is_one_address6}, acts, harmless, denied, "The same for IPv6"},
    {"ipv4.routes",
     {"string", is_range_list},
     acts,
     harmless,
     denied,
     "Further ranges that lead to the bridge, with commas: 198.51.100.0/24"},
    {"ipv6.routes", {"string", is_range_list}, acts, harmless, denied, "The same for IPv6"},
    {"bridge.driver",
     {"string", is_native},
     acts,
     harmless,
     denied,
     "native: the kernel's own",
     "native"},
    {"ipv4.routing", values::flag, acts, harmless, denied,
     "Whether IPv4 passes between the bridge and others", "true"},
    {"ipv6.routing", values::flag, acts, harmless, denied,
     "Whether IPv6 passes between the bridge and others", "true"},
    {"ipv6.dhcp.stateful", values::flag, acts, harmless, denied,
     "Whether DHCPv6 also gives addresses", "false"},
    {"raw.dnsmasq",
     {"string", is_options},
     acts,
     secret,
     denied,
     "Further lines for the configuration of dnsmasq"}};

}  // namespace

std::vector<config_key> bridge_keys() {
  std::vector<config_key> all(std::begin(bridge_table), std::end(bridge_table));
  for (const auto& more : {rule_keys(), zone_keys()})
    all.insert(all.end(), more.begin(), more.end());
  return all;
}

status check_bridge(const string_map& before, const string_map& config) {
  const auto has_changed = [&](const char* one, const char* other) {
    return value_in(before, one) != value_in(config, one) ||
           value_in(before, other) != value_in(config, other);
  };
  constexpr std::uint64_t least_of_v6 = 1280;
  if (has_changed("bridge.mtu", "ipv6.address") &&
      value_in(config, "ipv6.address").find(':') != std::string::npos &&
      units::number(value_in(config, "bridge.mtu")).value_or(least_of_v6) < least_of_v6)
    return fail(errc::bad_request, "The minimum MTU for an IPv6 network is 1280");
  const auto text = value_in(config, "ipv4.dhcp.ranges");
  const auto net = parse_subnet(value_in(config, "ipv4.address"));
  if (text.empty() || !net || !has_changed("ipv4.dhcp.ranges", "ipv4.address")) return ok();
  for (const auto& r : parse_ranges(text).value_or(std::vector<lease_range>{}))
    if (!net->holds(r.first) || !net->holds(r.last))
      return fail(errc::bad_request, R"("ipv4.dhcp.ranges" leave the subnet of "ipv4.address", )" +
                                         value_in(config, "ipv4.address") +
                                         ": change both together");
  return ok();
}

bool network_values::is_vlan(std::string_view v) {
  constexpr std::uint64_t last = 4094;
  return units::number(v, last) && !v.starts_with('0');
}

void fill_bridge(const state_view& state, string_map& config, const any_number& chance) {
  auto& v4 = config["ipv4.address"];
  if (v4.empty() || v4 == "auto") {
    v4 = free_subnet(state, chance);
    config.try_emplace("ipv4.nat", "true");
  }
  auto& v6 = config["ipv6.address"];
  if (v6.empty()) v6 = "none";
  if (v6 != "auto") return;
  v6 = private_subnet6(chance());
  config.try_emplace("ipv6.nat", "true");
}

}  // namespace muster::keeper

#include "actors/keeper/networks/bridge.hpp"
#include "actors/keeper/networks/ovn.hpp"
#include "schemas/basic/ip_text.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/relations/identities.hpp"
#include "schemas/tunnel_keys.hpp"

#include <cstdio>

/// The configuration of networks that are the same on all members. Pure.
namespace muster::keeper {

namespace {

/// What a packet of a server's link has room for, within a tunnel over IPv4 or IPv6.
constexpr const char* usual_mtu = "1430";
constexpr const char* encrypted_mtu = "1350";

bool is_mtu_of_tunnel(std::string_view v) {
  constexpr std::uint64_t least = 1280;
  constexpr std::uint64_t most = 16384;
  return units::number(v, most).value_or(0) >= least;
}
bool is_name_mode(std::string_view v) { return values::is_one_of(v, {"managed", "none"}); }
bool is_no_uplink(std::string_view v) { return v == "none"; }

using namespace key_columns;
constexpr config_key ovn_table[] = {
    {"network",
     {"string", is_no_uplink},
     acts,
     harmless,
     allowed,
     "none: there is no way out. Unset, each server's own way is taken"},
    {"ipv4.address",
     {"string", network_values::is_address},
     acts,
     harmless,
     allowed,
     "Address of the gateway with the length of its prefix, auto or none",
     "auto"},
    {"ipv4.dhcp", values::flag, acts, harmless, allowed,
     "Whether instances get their addresses by DHCP", "true"},
    {"ipv4.dhcp.expiry",
     {"string", network_values::is_lease_time},
     acts,
     harmless,
     allowed,
     "How long an address is lent",
     "1h"},
    {"ipv4.dhcp.gateway",
     {"string", network_values::is_gateway},
     acts,
     harmless,
     allowed,
     "Gateway that DHCP tells, if it is another; none: none"},
    {"ipv4.dhcp.ranges",
     {"string", network_values::is_ranges},
     acts,
     harmless,
     allowed,
     "Addresses for instances: FIRST-LAST, several with commas"},
    {"ipv4.dhcp.routes",
     {"string", network_values::is_routes},
     acts,
     harmless,
     allowed,
     "Further routes that DHCP tells: SUBNET,GATEWAY, several with commas"},
    {"ipv4.nat", values::flag, acts, harmless, allowed,
     "Whether NAT is used; a new network with the address auto has true", "false"},
    {"ipv6.address",
     {"string", network_values::is_address6},
     acts,
     harmless,
     allowed,
     "Address of the gateway with the length of its prefix, auto or none",
     "auto"},
    {"ipv6.nat", values::flag, acts, harmless, allowed,
     "Whether NAT is used; a new network with the address auto has true", "false"},
    {"bridge.hwaddr", values::mac, acts, harmless, allowed, "MAC address of the gateway"},
    {"bridge.mtu",
     {"integer", is_mtu_of_tunnel},
     acts,
     harmless,
     allowed,
     "MTU: what a link between two members takes, less 70; with encryption less 150",
     usual_mtu},
    {"dns.domain", values::plain, acts, harmless, allowed, "Domain of its instances", "incus"},
    {"dns.mode", {"string", is_name_mode}, acts, harmless, allowed, "none: no names", "managed"},
    {"dns.nameservers",
     {"string", network_values::is_ip_list},
     acts,
     harmless,
     allowed,
     "Name servers, if not the gateway"},
    {"dns.search", {"string", network_values::is_list}, acts, harmless, allowed, "Search domains"},
    {encryption_key, values::flag, acts, harmless, allowed,
     "Whether WireGuard encrypts what passes between members", "false"}};

}  // namespace

std::vector<config_key> ovn_keys() {
  std::vector<config_key> all(std::begin(ovn_table), std::end(ovn_table));
  for (const auto& more : {rule_keys(), zone_keys()})
    all.insert(all.end(), more.begin(), more.end());
  return all;
}

status check_ovn(const string_map&, const string_map& config) {
  const auto v6 = value_in(config, "ipv6.address");
  constexpr std::uint64_t prefix = 64;
  if (v6.find('/') != std::string::npos &&
      units::number(v6.substr(v6.find('/') + 1)).value_or(0) != prefix)
    return fail(errc::bad_request, "IPv6 subnet must be a /64");
  const auto range = ip_text::parse(value_in(config, "ipv4.address"));
  for (const auto& one : units::words(value_in(config, "ipv4.dhcp.ranges")))
    if (const auto part = ip_text::parse(one); !range || !part || !ip_text::holds(*range, *part))
      return fail(errc::bad_request,
                  R"("ipv4.dhcp.ranges" leave the subnet of "ipv4.address": change both together)");
  return ok();
}

void fill_ovn(const state_view& state, string_map& config, const any_number& chance) {
  if (auto& v4 = config["ipv4.address"]; v4.empty() || v4 == "auto") {
    v4 = free_subnet(state, chance);
    config.try_emplace("ipv4.nat", "true");
  }
  if (auto& v6 = config["ipv6.address"]; v6.empty() || v6 == "auto") {
    v6 = private_subnet6(chance());
    config.try_emplace("ipv6.nat", "true");
  }
  config.try_emplace("bridge.mtu",
                     units::is_true(value_in(config, encryption_key)) ? encrypted_mtu : usual_mtu);
  const auto any = chance();
  char text[10];
  (void)std::snprintf(text, sizeof text, "%02x:%02x:%02x", static_cast<unsigned>(any & 0xff),
                      static_cast<unsigned>(any >> 8 & 0xff),
                      static_cast<unsigned>(any >> 16 & 0xff));
  config.try_emplace("bridge.hwaddr", std::string(made_up_addresses) + text);
}

}  // namespace muster::keeper

#include "actors/networks/drivers/network_keys.hpp"

#include "actors/state/networks/acl_rules.hpp"
#include "actors/state/networks/host_conflicts.hpp"

#include <algorithm>

namespace muster::networks {

namespace {

std::vector<config_key> rule_keys() {
  using namespace key_columns;
  return {{"security.acls", network_values::object_names, acts, harmless, allowed,
           "ACLs that apply to the instances of the network"},
          {"security.acls.default.egress.action", network_values::verdict, acts, harmless, allowed,
           "Action for egress traffic that no rule matches", "reject"},
          {"security.acls.default.egress.logged", values::flag, acts, harmless, allowed,
           "Whether traffic that gets this default action is logged", "false"},
          {"security.acls.default.ingress.action", network_values::verdict, acts, harmless, allowed,
           "Action for ingress traffic that no rule matches", "reject"},
          {"security.acls.default.ingress.logged", values::flag, acts, harmless, allowed,
           "Whether traffic that gets this default action is logged", "false"},
          {net::isolation_key, values::flag, acts, harmless, guarded,
           "Whether instances of restricted projects are kept away from the members' services and "
           "from other projects' networks; false for networks of earlier releases",
           "true"}};
}

std::vector<config_key> zone_keys() {
  using namespace key_columns;
  return {{"dns.zone.forward", network_values::object_names, acts, harmless, allowed,
           "Forward DNS zones for the names of instances"},
          {"dns.zone.reverse.ipv4", network_values::object_names, acts, harmless, allowed,
           "Reverse DNS zone for the IPv4 addresses of instances"},
          {"dns.zone.reverse.ipv6", network_values::object_names, acts, harmless, allowed,
           "Reverse DNS zone for the IPv6 addresses of instances"}};
}

/// Returns a free /24 in 10.0.0.0/8. Falls back to 172.16.0.0/12, because a member's own network
/// may occupy all of 10.0.0.0/8.
net::prefix free_subnet4(const state_view& state, const keeper::random_source& random) {
  constexpr unsigned attempts = 256;
  const auto hosts = state::member_hosts(state);
  std::vector<net::range> taken;
  for (const auto& row : state.all<network>())
    for (const auto& subnet : net::parse_network_config(row.config).subnets())
      taken.push_back(subnet.addresses());
  net::prefix gateway;
  for (unsigned attempt = 0; attempt < attempts; ++attempt) {
    const auto number = static_cast<std::uint32_t>(random()) << 8 | 1;
    gateway = {net::address::v4(attempt < attempts / 2 ? 0x0a000000 | (number & 0x00ffffff)
                                                       : 0xac100000 | (number & 0x000fffff)),
               24};
    const auto overlaps = [&](const net::range& other) {
      return other.overlaps(gateway.addresses());
    };
    if (std::none_of(taken.begin(), taken.end(), overlaps) &&
        state::route_conflict(hosts, gateway).empty())
      break;
  }
  // If no subnet was free, the state machine refuses this last candidate and gives the reason.
  return gateway;
}

/// Returns a unique local subnet with 48 random bits.
net::prefix random_subnet6(std::uint64_t random) {
  auto gateway = *net::prefix::parse("fd42::1/64");
  for (std::size_t i = 2; i < 8; ++i, random >>= 8)
    gateway.host.bytes[i] = static_cast<std::uint8_t>(random);
  return gateway;
}

/// Returns the key whose list does not fit into the 255 bytes of a DHCP option; null if all fit.
const char* oversized_option(const net::network_config& config) {
  constexpr std::size_t option_bytes_max = 255;
  std::size_t search = 0;
  std::size_t routes = config.ipv4.is_l3_only ? 18 : 0;  // two routes of at most 9 bytes
  std::size_t servers = 0;
  for (const auto& domain : config.search_domains) search += domain.text().size() + 2;
  for (const auto& route : config.dhcp_routes) routes += 5 + (route.destination.length + 7) / 8;
  for (const auto& server : config.name_servers) servers += server.is_v4() ? 4U : 0U;
  return search > option_bytes_max    ? "dns.search"
         : routes > option_bytes_max  ? "ipv4.dhcp.routes"
         : servers > option_bytes_max ? "dns.nameservers"
                                      : nullptr;
}

}  // namespace

bool network_values::is_verdict(std::string_view value) {
  return state::parse_acl_action(value).has_value();
}

bool network_values::is_vlan(std::string_view value) {
  constexpr unsigned last = 4094;
  return net::parse_number(value, last).value_or(0) != 0;
}

std::vector<config_key> common_network_keys() {
  auto all = rule_keys();
  for (const auto& key : zone_keys()) all.push_back(key);
  return all;
}

void choose_subnets(const state_view& state, string_map& config,
                    const keeper::random_source& random) {
  if (auto& v4 = config["ipv4.address"]; v4.empty() || v4 == "auto") {
    v4 = free_subnet4(state, random).text();
    config.try_emplace("ipv4.nat", "true");
  }
  if (auto& v6 = config["ipv6.address"]; v6.empty() || v6 == "auto") {
    v6 = random_subnet6(random()).text();
    config.try_emplace("ipv6.nat", "true");
  }
}

status check_dhcp(const string_map& before, const string_map& config) {
  const auto old = net::parse_network_config(before);
  const auto next = net::parse_network_config(config);
  if (const char* key = oversized_option(next);
      key && value_in(before, key) != value_in(config, key))
    return fail(errc::bad_request,
                std::string("The list in ") + key +
                    " does not fit into the 255 bytes of a DHCP option: shorten it");
  if (!next.ipv4.gateway ||
      (old.dhcp_ranges == next.dhcp_ranges && old.ipv4.gateway == next.ipv4.gateway))
    return ok();
  for (const auto& range : next.dhcp_ranges)
    if (!next.ipv4.gateway->addresses().contains(range))
      return fail(errc::bad_request, R"("ipv4.dhcp.ranges" leave the subnet of "ipv4.address", )" +
                                         next.ipv4.gateway->text() + ": change both together");
  return ok();
}

}  // namespace muster::networks

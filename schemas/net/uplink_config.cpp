#include "schemas/net/uplink_config.hpp"

#include "schemas/net/ports.hpp"

#include <algorithm>

namespace muster::net {

namespace {

std::optional<std::vector<range>> parse_ranges_of(std::string_view text, int family) {
  std::vector<range> all;
  for (const auto item : list_items(text)) {
    const auto one = range::parse(item);
    if (!one || one->first.family != family || item.find('-') == item.npos) return std::nullopt;
    all.push_back(*one);
  }
  return all;
}

uplink_family read_uplink_family(const string_map& config, const family_config& of_bridge,
                                 int family) {
  const auto name = "ipv" + std::to_string(family);
  return {
      of_bridge.gateway ? of_bridge.gateway : prefix::parse(value_in(config, name + ".gateway")),
      parse_ranges_of(value_in(config, name + ".ovn.ranges"), family)
          .value_or(std::vector<range>{}),
      of_bridge.routes, mac_address::parse(value_in(config, name + ".gateway.hwaddr"))};
}

}  // namespace

bool uplink_config::is_in_ranges(const address& one) const {
  return std::ranges::any_of(family(one.family).ranges,
                             [&](const range& part) { return part.contains(one); });
}

uplink_config parse_uplink_config(const string_map& config) {
  const auto common = parse_network_config(config);
  uplink_config parsed{
      read_uplink_family(config, common.ipv4, 4), read_uplink_family(config, common.ipv6, 6),
      common.name_servers, value_in(config, "ovn.ingress_mode") != "routed",
      common.mtu ? common.mtu
                 : parse_number(value_in(config, "mtu"), UINT16_MAX, number_syntax::lenient)};
  // A bridge serves DNS at its own addresses.
  for (const auto& own : {common.ipv4.gateway, common.ipv6.gateway})
    if (own && common.name_servers.empty() && common.names != dns_mode::none)
      parsed.name_servers.push_back(own->host);
  return parsed;
}

bool is_uplink(const network& row) {
  return !row.across.is_pending &&
         (row.config.contains("ipv4.ovn.ranges") || row.config.contains("ipv6.ovn.ranges") ||
          row.config.contains("ipv6.gateway"));
}

std::optional<std::vector<range>> parse_ranges4(std::string_view text) {
  return parse_ranges_of(text, 4);
}

std::optional<std::vector<range>> parse_ranges6(std::string_view text) {
  return parse_ranges_of(text, 6);
}

}  // namespace muster::net

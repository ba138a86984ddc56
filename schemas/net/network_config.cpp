#include "schemas/net/network_config.hpp"

#include "schemas/basic/quotes.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/net/ports.hpp"
#include "schemas/net/uplink_config.hpp"
#include "schemas/network_kinds.hpp"
#include "schemas/tunnel_keys.hpp"

#include <algorithm>

namespace muster::net {

namespace {

/// Parses a comma-separated list like `parse_list`, but skips empty items, which network keys have
/// always allowed.
template <class Value>
std::optional<std::vector<Value>> parse_items(
    std::string_view text, std::optional<Value> (*parse_item)(std::string_view) = Value::parse) {
  std::vector<Value> values;
  for (const auto item : list_items(text)) {
    if (item.empty()) continue;
    auto value = parse_item(item);
    if (!value) return std::nullopt;
    values.push_back(*std::move(value));
  }
  return values;
}

std::optional<range> parse_dhcp_range(std::string_view text) {
  std::string joined(text);
  std::erase(joined, ' ');
  const auto parsed = joined.find('-') == std::string::npos ? std::nullopt : range::parse(joined);
  return parsed && parsed->first.is_v4() ? parsed : std::nullopt;
}

std::optional<prefix> parse_one_route(std::string_view text) {
  const auto parsed = prefix::parse_route(text);
  return parsed && parsed->length != 0 && parsed->subnet() == *parsed ? parsed : std::nullopt;
}

std::optional<unsigned> parse_mtu(std::string_view text) {
  constexpr unsigned mtu_max = 65535;
  return parse_number(text, mtu_max, number_syntax::lenient);
}

/// Parses the values of a stored network configuration, and adds a message to `problems` for each
/// invalid value.
struct config_reader {
  const string_map& config;
  std::vector<std::string>& problems;

  template <class Parse>
  auto value(const std::string& key, Parse parse) const -> decltype(parse(key)) {
    const auto text = value_in(config, key);
    if (text.empty() || (text == "none" && (key.ends_with(".address") || key.ends_with("gateway"))))
      return std::nullopt;
    if (auto parsed = parse(text)) return parsed;
    const auto corrected = without_leading_zeros(text);
    auto parsed = parse(corrected);
    problems.push_back(
        "The value " + in_quotes(text.substr(0, 100)) + " of " + key + " is not valid, and is " +
        (parsed ? "read as " + in_quotes(corrected) : "ignored") + ": set a valid value.");
    return parsed;
  }
  template <class Parse>
  auto list(const std::string& key, Parse parse) const {
    using values = typename decltype(parse(key))::value_type;
    return value(key, parse).value_or(values{});
  }
  [[nodiscard]] bool flag(const std::string& key, bool otherwise) const {
    return value(key, units::flag).value_or(otherwise);
  }
  [[nodiscard]] family_config family(const std::string& name) const {
    const bool is_v4 = name == "ipv4";
    const auto order = value_in(config, name + ".nat.order");
    return {value(name + ".address", is_v4 ? parse_gateway4 : parse_gateway6),
            flag(name + ".nat", false),
            value(name + ".nat.address", is_v4 ? parse_address4 : parse_address6),
            flag(name + ".dhcp", true),
            flag(name + ".routing", true),
            list(name + ".routes", parse_routes),
            std::nullopt,
            flag(name + ".firewall", true),
            flag(name + ".l3only", false),
            order == "before"  ? rule_order::before
            : order == "after" ? rule_order::after
                               : rule_order::unspecified};
  }

  /// Returns the tunnels that have a protocol. Clients set the keys one by one, and some of them
  /// for each member.
  [[nodiscard]] std::vector<bridge_tunnel> tunnels() const {
    constexpr std::string_view start = "tunnel.";
    std::vector<bridge_tunnel> all;
    for (const auto& [key, protocol] : config) {
      if (!key.starts_with(start) || !key.ends_with(".protocol") || protocol.empty()) continue;
      const auto stem = key.substr(0, key.rfind('.'));
      if (stem.size() < start.size()) continue;
      all.push_back(
          {stem.substr(start.size()), protocol == "gre", value(stem + ".local", address::parse),
           value(stem + ".remote", address::parse),
           value(stem + ".group", parse_multicast_group).value_or(*address::parse("239.0.0.1")),
           value(stem + ".interface", interface_name::parse),
           value(stem + ".id", parse_tunnel_id).value_or(1),
           value(stem + ".port", parse_tunnel_port).value_or(0), value(stem + ".ttl", parse_ttl)});
      if (all.back().is_gre && !all.back().remote) {
        problems.push_back("The GRE tunnel " + in_quotes(all.back().name) +
                           " is not created: set " + stem + ".remote.");
        all.pop_back();
      }
    }
    return all;
  }
};

}  // namespace

std::optional<lease_time> lease_time::parse(std::string_view text) {
  if (text == "infinite") return lease_time{0, 's'};
  constexpr std::string_view units = "smhdwSMHDW";
  constexpr unsigned count_max = 1U << 30;
  // "1h30m" becomes seconds.
  if (const auto end = text.find_first_of("hm");
      end != text.npos && end + 1 < text.size() && text.size() <= 32) {
    const auto first = parse_number(text.substr(0, end), 100'000, number_syntax::lenient);
    const auto rest = parse(text.substr(end + 1));
    if (!first || !rest || rest->count == 0 || rest->count > 100'000 ||
        !(text.ends_with('m') || text.ends_with('s')))
      return std::nullopt;
    return lease_time{
        *first * (text[end] == 'h' ? 3600 : 60) + rest->count * (rest->unit == 'm' ? 60 : 1), 's'};
  }
  const auto unit = text.empty() ? units.npos : units.find(text.back());
  if (unit != units.npos) text.remove_suffix(1);
  const auto count = parse_number(text, count_max, number_syntax::lenient).value_or(0);
  if (count == 0) return std::nullopt;
  return lease_time{count, unit == units.npos ? 's' : units[unit % (units.size() / 2)]};
}

std::string lease_time::text() const {
  return count == 0 ? "infinite" : std::to_string(count) + unit;
}

std::vector<prefix> network_config::subnets() const {
  std::vector<prefix> all;
  for (const auto* one : {&ipv4, &ipv6})
    if (one->gateway) all.push_back(one->gateway->subnet());
  return all;
}

network_config parse_network_config(const string_map& config) {
  network_config parsed;
  const config_reader read{config, parsed.problems};
  parsed.ipv4 = read.family("ipv4");
  parsed.ipv6 = read.family("ipv6");
  parsed.dhcp_ranges = read.list("ipv4.dhcp.ranges", parse_dhcp_ranges);
  parsed.dhcp6_ranges = read.list("ipv6.dhcp.ranges", parse_ranges6);
  parsed.dhcp_gateway = read.value("ipv4.dhcp.gateway", parse_address4);
  parsed.announces_gateway = value_in(config, "ipv4.dhcp.gateway") != "none";
  parsed.dhcp_routes = read.list("ipv4.dhcp.routes", parse_dhcp_routes);
  parsed.dhcp_expiry = read.value("ipv4.dhcp.expiry", lease_time::parse).value_or(lease_time{});
  parsed.dhcp6_expiry = read.value("ipv6.dhcp.expiry", lease_time::parse).value_or(lease_time{});
  parsed.has_stateful_dhcp6 = read.flag("ipv6.dhcp.stateful", false);
  parsed.advertises_router = read.flag("ipv6.ra", true);
  parsed.snoops_multicast = read.flag("bridge.multicast_snooping", true);
  parsed.mtu = read.value("bridge.mtu", parse_mtu);
  parsed.hwaddr = read.value("bridge.hwaddr", mac_address::parse);
  auto ports = read.list("bridge.external_interfaces", parse_external_ports);
  parsed.external_interfaces = std::move(ports.names);
  parsed.external_vlans = std::move(ports.vlans);
  parsed.tunnels = read.tunnels();
  constexpr unsigned tunnel_mtu = 1400;
  if (!parsed.mtu && !parsed.tunnels.empty()) parsed.mtu = tunnel_mtu;
  parsed.serves_hosts_file = read.flag("dns.include_hosts", false);
  parsed.domain = read.value("dns.domain", dns_name::parse).value_or(parsed.domain);
  if (value_in(config, "dns.mode") == "dynamic") parsed.names = dns_mode::dynamic;
  if (value_in(config, "dns.mode") == "none") parsed.names = dns_mode::none;
  parsed.name_servers = read.list("dns.nameservers", parse_addresses);
  parsed.search_domains = read.list("dns.search", parse_dns_names);
  parsed.has_uplink = value_in(config, "network") != "none";
  if (parsed.has_uplink) parsed.uplink_network = value_in(config, "network");
  if (!parsed.uplink_network.empty()) {
    parsed.ipv4.outside_address = read.value(outside_address_key(4), parse_address4);
    parsed.ipv6.outside_address = read.value(outside_address_key(6), parse_address6);
  }
  parsed.is_encrypted = read.flag(encryption_key, false);
  parsed.raw_dnsmasq = value_in(config, "raw.dnsmasq");
  return parsed;
}

std::vector<prefix> host_routes_of(const network& row) {
  const auto kind = kind_of_network(row.type);
  if (!kind.has_dhcp_and_dns || row.across.is_pending) return {};
  const auto config = parse_network_config(row.config);
  if (!config.uplink_network.empty()) return {};
  std::vector<prefix> routed;
  for (const auto* one : {&config.ipv4, &config.ipv6}) {
    if (one->gateway && config.has_uplink && (!kind.is_cluster_wide || !one->has_nat))
      routed.push_back(one->gateway->subnet());
    routed.insert(routed.end(), one->routes.begin(), one->routes.end());
  }
  return routed;
}

std::optional<prefix> parse_gateway4(std::string_view text) {
  constexpr unsigned length_max = 30;
  const auto parsed = prefix::parse(text);
  if (!parsed || !parsed->host.is_v4() || parsed->length == 0 || parsed->length > length_max)
    return std::nullopt;
  return parsed;
}

std::optional<prefix> parse_gateway6(std::string_view text) {
  const auto parsed = prefix::parse(text);
  return parsed && !parsed->host.is_v4() && parsed->length != 0 ? parsed : std::nullopt;
}

std::optional<address> parse_address4(std::string_view text) {
  const auto parsed = address::parse(text);
  return parsed && parsed->is_v4() ? parsed : std::nullopt;
}

std::optional<address> parse_address6(std::string_view text) {
  const auto parsed = address::parse(text);
  return parsed && !parsed->is_v4() ? parsed : std::nullopt;
}

std::optional<std::vector<address>> parse_addresses(std::string_view text) {
  return parse_items<address>(text);
}

std::optional<std::vector<range>> parse_dhcp_ranges(std::string_view text) {
  return parse_items<range>(text, parse_dhcp_range);
}

std::optional<std::vector<dhcp_route>> parse_dhcp_routes(std::string_view text) {
  auto items = list_items(text);
  std::erase(items, std::string_view{});
  if (items.size() % 2 != 0) return std::nullopt;
  std::vector<dhcp_route> routes;
  for (std::size_t i = 0; i < items.size(); i += 2) {
    const auto destination = prefix::parse(items[i]);
    const auto gateway = parse_address4(items[i + 1]);
    if (!destination || !destination->host.is_v4() || !gateway) return std::nullopt;
    routes.push_back({*destination, *gateway});
  }
  return routes;
}

std::optional<std::vector<prefix>> parse_routes(std::string_view text) {
  return parse_items<prefix>(text, parse_one_route);
}

std::optional<std::vector<dns_name>> parse_dns_names(std::string_view text) {
  return parse_items<dns_name>(text);
}

std::optional<std::vector<interface_name>> parse_interface_names(std::string_view text) {
  std::string with_commas(text);
  std::replace(with_commas.begin(), with_commas.end(), ' ', ',');
  return parse_items<interface_name>(with_commas);
}

std::optional<external_ports> parse_external_ports(std::string_view text) {
  constexpr unsigned vlan_max = 4094;
  external_ports all;
  for (const auto item : list_items(text)) {
    const auto first = item.find('/');
    const auto last = item.rfind('/');
    const auto names = parse_interface_names(item.substr(0, first));
    if (!names) return std::nullopt;
    all.names.insert(all.names.end(), names->begin(), names->end());
    if (first == item.npos) continue;
    const auto parent = interface_name::parse(item.substr(first + 1, last - first - 1));
    const auto id = parse_number(item.substr(last + 1), vlan_max).value_or(0);
    if (names->size() != 1 || first == last || !parent || id == 0) return std::nullopt;
    all.vlans.push_back({names->front(), *parent, id});
  }
  return all;
}

std::optional<address> parse_multicast_group(std::string_view text) {
  const auto parsed = address::parse(text);
  return parsed && range::parse(parsed->is_v4() ? "224.0.0.0/4" : "ff00::/8")->contains(*parsed)
             ? parsed
             : std::nullopt;
}

std::optional<unsigned> parse_tunnel_id(std::string_view text) {
  return parse_number(text, (1U << 24) - 1);
}

std::optional<unsigned> parse_tunnel_port(std::string_view text) {
  return parse_number(text, UINT16_MAX);
}

std::optional<unsigned> parse_ttl(std::string_view text) { return parse_number(text, UINT8_MAX); }

std::string nic_address(const string_map& nic, const std::string& key) {
  auto text = value_in(nic, key);
  for (auto slash = text.find('/'); slash != text.npos; slash = text.find('/', slash))
    text.erase(slash, text.find(',', slash) - slash);
  return text;
}

range default_dhcp_range(const prefix& gateway) {
  const auto subnet = gateway.addresses();
  range usable{subnet.first.plus(1), subnet.last.plus(-1)};
  if (gateway.host == usable.last)
    usable.last = usable.last.plus(-1);
  else if (usable.contains(gateway.host))
    usable.first = gateway.host.plus(1);
  return usable;
}

}  // namespace muster::net

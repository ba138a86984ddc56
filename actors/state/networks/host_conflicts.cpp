#include "actors/state/networks/host_conflicts.hpp"

#include "actors/state/network_users.hpp"
#include "actors/state/networks/uplinks.hpp"
#include "schemas/basic/quotes.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/net/network_config.hpp"
#include "schemas/network_kinds.hpp"
#include "schemas/projects.hpp"

#include <algorithm>

namespace muster::state {

namespace {

template <class Value>
bool is_among(const std::vector<Value>& values, const Value& one) {
  return std::find(values.begin(), values.end(), one) != values.end();
}

/// Returns which member address or gateway lies within `addresses`, so that routing them elsewhere
/// would cut that member off; empty if there is none.
std::string address_conflict(const std::vector<member_host>& hosts, const net::range& addresses) {
  for (const auto& host : hosts) {
    for (const auto& own : host.addresses)
      if (addresses.contains(own.host)) return "an address of member " + in_quotes(host.name);
    for (const auto& gateway : host.gateways)
      if (addresses.contains(gateway)) return "a gateway of member " + in_quotes(host.name);
  }
  return {};
}

/// Returns whether a forward or load balancer of `other` listens within `subnet`. Always false if
/// neither network belongs to a project, because the operator may use an address of one network as
/// a listen address of another. A project may not.
bool has_listen_address_in(const state_view& s, const network& other, const network& next,
                           const net::prefix& subnet) {
  bool is_found = false;
  if (!other.head.project && !next.head.project) return false;
  for (const auto where : {table::network_forward, table::load_balancer})
    s.each(where, project_id{other.head.id.value}, [&](const object& row) {
      const auto listen = net::address::parse(name_of(row));
      is_found = is_found || (listen && subnet.addresses().contains(*listen));
      return !is_found;
    });
  return is_found;
}

/// Checks that the subnet does not overlap with the host routes or listen addresses of other
/// networks. Two bridges may have the same subnet, as in Incus.
status check_other_networks(const state_view& s, const network& next, const net::prefix& subnet) {
  for (const auto& other : s.all<network>()) {
    if (other.head.id == next.head.id || (!kind_of_network(other.type).is_cluster_wide &&
                                          !kind_of_network(next.type).is_cluster_wide))
      continue;
    const auto uplink = uplink_network_of(s, other);
    if (uplink && uplink->head.id == next.head.id) continue;
    const auto theirs = uplink ? external_prefixes(s, other) : net::host_routes_of(other);
    const auto overlaps = [&](const net::prefix& one) {
      return one.addresses().overlaps(subnet.addresses());
    };
    if (std::any_of(theirs.begin(), theirs.end(), overlaps) ||
        has_listen_address_in(s, other, next, subnet))
      return fail(errc::bad_request, "External subnet " + in_quotes(subnet.text()) +
                                         " overlaps with another network or NIC");
  }
  return ok();
}

/// Returns the addresses at which the dnsmasq of a bridge listens for DNS queries.
std::vector<net::address> dns_addresses_of(const network& row) {
  const auto config = net::parse_network_config(row.config);
  const bool runs_dnsmasq = (config.ipv4.gateway && config.ipv4.has_dhcp) || config.ipv6.gateway;
  std::vector<net::address> all;
  if (row.type != "bridge" || !runs_dnsmasq || config.names == net::dns_mode::none ||
      !config.raw_dnsmasq.empty())
    return all;
  for (const auto& gateway : {config.ipv4.gateway, config.ipv6.gateway})
    if (gateway) all.push_back(gateway->host);
  return all;
}

/// Checks that no other bridge serves DNS at the same address, because only one dnsmasq could
/// start.
status check_dns_addresses(const state_view& s, const network* old, const network& next) {
  const auto before = old ? dns_addresses_of(*old) : std::vector<net::address>{};
  for (const auto& address : dns_addresses_of(next)) {
    if (is_among(before, address)) continue;
    for (const auto& other : s.all<network>())
      if (other.head.id != next.head.id && is_among(dns_addresses_of(other), address))
        return fail(errc::bad_request, "Network " + in_quotes(next.name) +
                                           " cannot use the address " + address.text() +
                                           ": the bridge " + in_quotes(other.name) +
                                           " serves DNS at that address. Choose another address");
  }
  return ok();
}

/// Returns why the address cannot be the listen address of a forward or load balancer, for example
/// because it is a member's gateway. Returns an empty string if the address is unused, or is a
/// member's own address.
std::string listen_conflict(const std::vector<member_host>& hosts, const net::address& listen) {
  if (const auto use = net::reserved_use(net::range::of(listen)); !use.empty())
    return "it is a " + std::string(use) + " address";
  for (const auto& host : hosts)
    if (host.has_address(listen))
      return host.is_witness ? "its member " + in_quotes(host.name) + " is a witness" : "";
  for (const auto& host : hosts) {
    if (is_among(host.gateways, listen)) return "it is a gateway of member " + in_quotes(host.name);
    for (const auto& own : host.addresses) {
      const auto link = own.addresses();
      if (own.length + 1 < listen.bit_count() &&
          (listen == link.first || (listen.is_v4() && listen == link.last)))
        return "it is the network or broadcast address of " + own.subnet().text();
    }
  }
  return {};
}

/// Returns why the ports cannot be forwarded from the member's address; empty if no service of the
/// host listens on them.
std::string port_conflict(const member_host& host, const net::address& listen,
                          net::transport protocol, const net::port_range& ports) {
  for (const auto& taken : host.listeners)
    if (taken.protocol == protocol && ports.contains(taken.port) &&
        taken.address.value_or(listen) == listen)
      return "member " + in_quotes(host.name) + " uses " + net::text_of(protocol) + " port " +
             std::to_string(taken.port) + " for " + taken.use + ": choose another port";
  return {};
}

std::string own_address_conflict(const member_host& host, const published_address* old,
                                 const published_address& next) {
  if (next.default_target && !(old && old->default_target))
    return "it belongs to member " + in_quotes(host.name) +
           ", which cannot give up all its ports: add single ports instead of target_address";
  const auto was_forwarded = [&](const port_mapping& mapping) {
    return old && std::any_of(old->ports.begin(), old->ports.end(), [&](const port_mapping& was) {
             return was.protocol == mapping.protocol && was.listen == mapping.listen;
           });
  };
  for (const auto& mapping : next.ports)
    if (auto why = port_conflict(host, next.listen, mapping.protocol, mapping.listen);
        !why.empty() && !was_forwarded(mapping))
      return why;
  return {};
}

/// Returns whether a forward or load balancer already has this listen address. Compares parsed
/// addresses, because an IPv6 address has several spellings.
bool is_published_elsewhere(const state_view& s, const net::address& listen) {
  bool is_taken = false;
  for (const auto where : {table::network_forward, table::load_balancer})
    s.each(where, std::nullopt, [&](const object& row) {
      is_taken = is_taken || net::address::parse(name_of(row)) == listen;
      return !is_taken;
    });
  return is_taken;
}

bool is_in_other_network(const state_view& s, const network& on, const net::address& listen) {
  for (const auto& other : s.all<network>())
    for (const auto& subnet : net::host_routes_of(other))
      if (other.head.id != on.head.id &&
          (other.head.project || other.name != value_in(on.config, "network")) &&
          subnet.addresses().contains(listen) && (on.head.project || other.head.project))
        return true;
  return false;
}

status check_proxy_ports(const state_view& s, const string_map& device) {
  const auto listen = value_in(device, "listen");
  const auto first = listen.find(':');
  const auto protocol = net::parse_transport(listen.substr(0, first));
  if (!protocol || first == std::string::npos) return ok();
  const auto address = net::address::parse(host_part(listen.substr(first + 1)));
  const auto ports =
      net::parse_ports(listen.substr(listen.rfind(':') + 1), net::number_syntax::lenient);
  if (!address || !ports) return ok();  // the validation of the device's keys rejects this value
  for (const auto& host : member_hosts(s)) {
    std::vector<net::address> taken;
    if (host.has_address(*address)) taken.push_back(*address);
    for (const auto& own : host.addresses)
      if (*address == net::address{own.host.family}) taken.push_back(own.host);  // the wildcard
    for (const auto& one : taken)
      for (const auto& part : *ports)
        if (const auto why = port_conflict(host, one, *protocol, part); !why.empty())
          return fail(errc::bad_request, why);
  }
  return ok();
}

/// Returns the keys of a NIC whose addresses are routed to the NIC from outside its network.
std::vector<std::string> routed_keys_of(const state_view& s, const instance& of,
                                        const string_map& device) {
  const auto on = find_network(s, of.head.project, value_in(device, "network"));
  const bool is_on_overlay = on && kind_of_network(on->type).is_cluster_wide;
  std::vector<std::string> keys;
  for (const std::string family : {"ipv4", "ipv6"}) {
    keys.push_back(family + ".routes.external");
    if (!is_on_overlay) keys.push_back(family + ".routes");
    if (const auto type = value_in(device, "nictype"); type == "routed" || type == "ipvlan")
      keys.push_back(family + ".address");
  }
  return keys;
}

void add_ranges_in(const std::string& list, std::vector<net::range>& to) {
  for (const auto& item : units::words(list))
    if (const auto addresses = net::range::parse(item)) to.push_back(*addresses);
}

}  // namespace

std::vector<net::range> outside_ranges_of(const state_view& s, const network& row) {
  std::vector<net::range> all;
  const auto config = net::parse_network_config(row.config);
  const bool is_overlay = kind_of_network(row.type).is_cluster_wide;
  if (is_overlay && !config.has_uplink) return all;
  for (const auto* family : {&config.ipv4, &config.ipv6})
    if (family->gateway && !(is_overlay && family->has_nat))
      all.push_back(family->gateway->addresses());
  for (const std::string family : {"ipv4", "ipv6"})
    for (const char* key : {".gateway", ".routes", ".nat.address"})
      add_ranges_in(value_in(row.config, family + key), all);
  for (const auto& listen : external_listen_addresses(s, row)) all.push_back(listen.addresses());
  return all;
}

std::vector<net::range> outside_ranges_of(const state_view& s, const instance& of,
                                          const string_map& device) {
  std::vector<net::range> all;
  if (value_in(device, "type") != "nic") return all;
  for (const auto& key : routed_keys_of(s, of, device))
    add_ranges_in(key.ends_with(".address") ? net::nic_address(device, key) : value_in(device, key),
                  all);
  return all;
}

std::string route_conflict(const std::vector<member_host>& hosts, const net::prefix& subnet) {
  const auto addresses = subnet.addresses();
  if (auto what = address_conflict(hosts, addresses); !what.empty()) return "it contains " + what;
  for (const auto& host : hosts) {
    for (const auto& own : host.addresses)
      if (own.addresses().overlaps(addresses))
        return "it overlaps with a link of member " + in_quotes(host.name);
    for (const auto& route : host.routes)
      if (addresses.contains(route.addresses()))
        return "member " + in_quotes(host.name) + " has a route to " + route.text();
  }
  return {};
}

status check_subnets(const state_view& s, const network* old, const network& next) {
  const auto refused = [&](const net::prefix& subnet, const std::string& why) {
    return fail(errc::bad_request, "Network " + in_quotes(next.name) + " cannot use the subnet " +
                                       subnet.text() + ": " + why + ". Choose another subnet");
  };
  const auto had = net::parse_network_config(old ? old->config : string_map{}).subnets();
  const auto routed_before = old ? net::host_routes_of(*old) : std::vector<net::prefix>{};
  const auto routed = net::host_routes_of(next);
  auto used = net::parse_network_config(next.config).subnets();
  used.insert(used.end(), routed.begin(), routed.end());
  for (const auto& subnet : used)
    if (const auto use = net::reserved_use(subnet.addresses());
        !use.empty() && !is_among(had, subnet) && !is_among(routed_before, subnet))
      return refused(subnet, "it contains " + std::string(use) + " addresses");
  MUSTER_TRY(check_dns_addresses(s, old, next));
  if (routed == routed_before) return ok();
  const auto hosts = member_hosts(s);
  for (const auto& subnet : routed) {
    if (is_among(routed_before, subnet)) continue;
    if (const auto why = route_conflict(hosts, subnet); !why.empty()) return refused(subnet, why);
    MUSTER_TRY(check_other_networks(s, next, subnet));
  }
  return ok();
}

bool hides_gateway_dns(const network& on, const published_address& published) {
  constexpr std::uint16_t dns_port = 53;
  const auto config = net::parse_network_config(on.config);
  const auto gateway = (published.listen.is_v4() ? config.ipv4 : config.ipv6).gateway;
  const auto has_dns_port = [](const port_mapping& one) { return one.listen.contains(dns_port); };
  return kind_of_network(on.type).is_cluster_wide && gateway && gateway->host == published.listen &&
         (published.default_target || std::ranges::any_of(published.ports, has_dns_port));
}

status check_listen_address(const state_view& s, const network& on, const published_address* old,
                            const published_address& next) {
  const auto refused = [&](const std::string& why) {
    return fail(errc::bad_request,
                "Cannot use the listen address " + in_quotes(next.listen.text()) + ": " + why);
  };
  const auto hosts = member_hosts(s);
  if (!old) {
    if (const auto why = listen_conflict(hosts, next.listen); !why.empty()) return refused(why);
    if (is_published_elsewhere(s, next.listen) || is_in_other_network(s, on, next.listen) ||
        is_address_of_nic(s, on, next.listen))
      return fail(errc::conflict, "Listen address " + in_quotes(next.listen.text()) +
                                      " overlaps with another network or NIC");
  }
  if (hides_gateway_dns(on, next) && !(old && hides_gateway_dns(on, *old)))
    return refused(
        "the network's gateway serves DNS there. Forward single ports other than 53, without "
        "target_address");
  for (const auto& host : hosts)
    if (host.has_address(next.listen))
      if (const auto why = own_address_conflict(host, old, next); !why.empty()) return refused(why);
  return ok();
}

status check_device_on_hosts(const state_view& s, const instance& of, const string_map& device) {
  if (value_in(device, "type") == "proxy" && units::is_true(value_in(device, "nat")))
    return check_proxy_ports(s, device);
  if (value_in(device, "type") != "nic") return ok();
  for (const auto& key : routed_keys_of(s, of, device))
    for (const auto& item : units::words(key.ends_with(".address") ? net::nic_address(device, key)
                                                                   : value_in(device, key))) {
      const auto addresses = net::range::parse(item);
      const auto what = addresses ? address_conflict(member_hosts(s), *addresses) : std::string{};
      if (!what.empty())
        return fail(errc::bad_request, in_quotes(item) + " in " + key + " contains " + what +
                                           ": choose another range");
    }
  return ok();
}

}  // namespace muster::state

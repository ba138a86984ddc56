#include "tools/box/devices/routed_nics.hpp"

#include "actors/host/instance_devices/host_interface.hpp"
#include "actors/host/instance_devices/interfaces.hpp"
#include "actors/host/instance_devices/vlans.hpp"
#include "actors/host/net/neighbour_discovery.hpp"
#include "actors/host/net/routes.hpp"
#include "schemas/basic/quotes.hpp"
#include "schemas/net/names.hpp"
#include "schemas/net/ports.hpp"
#include "tools/box/devices/borrowed_interface.hpp"

#include <algorithm>
#include <set>
#include <sstream>
#include <utility>

namespace muster::instances {

namespace {

/// The metric of an overlay NIC's IPv6 default route. Router advertisements add a default route
/// with the metric 1024; with another route at that metric, the kernel would log an error for each
/// advertisement.
constexpr unsigned overlay_ipv6_metric = 1025;

/// A routed or overlay `nic`, with its defaults filled in and its interface names validated.
struct routed_nic {
  struct host_routing {
    std::string gateway;  ///< the host's address on its side of the NIC
    bool has_default_route = true;
    std::set<unsigned> tables{};
  };
  /// By address family; used only with `nictype=routed`.
  std::map<int, host_routing> routing{{4, {"169.254.0.1"}}, {6, {"fe80::1"}}};
  bool is_overlay = false;
  netns host_side;
  /// The interface's name in the container; empty for a VM. `name`, `host_name` and `parent` have
  /// been validated as interface names.
  std::string name;
  std::string host_name;
  std::string parent;  ///< the host's parent interface; empty if there is none
  std::string vrf;
  net::mac_address hwaddr;
  net::mac_address gateway_hwaddr;  ///< the router's MAC address; set only for overlay NICs
  unsigned mtu = 0;
  std::vector<net::address> addresses;
  std::vector<net::prefix> routes;
  /// The address to configure in the container; set only for application containers.
  std::optional<net::prefix> static_address;
  std::optional<net::address> static_gateway;
  /// The IPv6 address and gateway to configure in a container on an overlay network.
  std::optional<net::prefix> inside6;
  std::optional<net::address> gateway6;
  bool has_automatic_address6 = true;
  bool has_automatic_gateway6 = true;

  [[nodiscard]] std::optional<net::address> address_of(int family) const {
    const auto at = std::ranges::find(addresses, family, &net::address::family);
    return at == addresses.end() ? std::nullopt : std::optional(*at);
  }
};

unsigned mtu_of_routed(const nic& n) {
  constexpr unsigned usual_mtu = 1500;
  if (n.mtu || n.type != nic_type::routed) return n.mtu.value_or(usual_mtu);
  const auto parent = read_interface_settings(parent_link(n));
  return parent ? net::parse_number(parent->mtu, UINT32_MAX).value_or(usual_mtu) : usual_mtu;
}

std::vector<net::address> addresses_of_nic(const nic& n) {
  auto all = n.ipv4;
  all.insert(all.end(), n.ipv6.begin(), n.ipv6.end());
  return all;
}

void read_inside_ipv6(routed_nic& r, const nic& n) {
  constexpr unsigned subnet_length = 64;
  r.has_automatic_address6 = n.own6.is_automatic;
  r.has_automatic_gateway6 = n.gateway6.is_automatic;
  r.inside6 = n.own6.value;
  if (const auto address = r.address_of(6); address && n.own6.is_automatic)
    r.inside6 = {*address, subnet_length};
  r.gateway6 = n.gateway6.is_automatic
                   ? net::eui64(*net::prefix::parse("fe80::/64"), r.gateway_hwaddr)
                   : n.gateway6.value;
}

result<routed_nic> resolve_routed_nic(const container& c, const nic& n) {
  constexpr unsigned mtu_max = 65535;
  std::optional<std::string> invalid;
  const auto required = [&](const std::string& text, const std::optional<net::mac_address>& value) {
    if (!value) invalid = text;
    return value.value_or(net::mac_address{});
  };
  const auto interface = [&](const std::string& text) {
    if (!text.empty() && !net::interface_name::parse(text)) invalid = text;
    return text;
  };
  routed_nic r;
  r.is_overlay = n.type == nic_type::overlay;
  r.host_side = host_side_of(c, n);
  r.name = interface(n.name);
  r.host_name = interface(n.host_name);
  r.hwaddr = required(n.hwaddr, net::mac_address::parse(n.hwaddr));
  if (r.is_overlay)
    r.gateway_hwaddr = required("", n.gate);
  else
    r.parent = interface(parent_link(n));
  r.mtu = mtu_of_routed(n);
  if (r.mtu > mtu_max) invalid = std::to_string(r.mtu);
  r.addresses = addresses_of_nic(n);
  r.routes = n.routes;
  for (const auto& address : n.host_addresses) r.routing[address.family].gateway = address.text();
  for (const auto& [family, tables] : {std::pair{4, &n.ipv4_tables}, {6, &n.ipv6_tables}}) {
    auto& routing = r.routing[family];
    routing.has_default_route = !n.without_gateway.contains(family);
    routing.tables.insert(tables->ids.begin(), tables->ids.end());
    if (!tables->vrf.empty())
      r.vrf = interface(tables->vrf);
    else if (tables->ids.empty())
      routing.tables.insert(host_net::main_table);
  }
  r.static_address = n.own;
  r.static_gateway = n.gateway;
  read_inside_ipv6(r, n);
  if (!n.invalid_value.empty()) invalid = n.invalid_value;
  if (invalid)
    return fail(errc::bad_request, "The NIC " + in_quotes(n.device) + " has the invalid value " +
                                       in_quotes(*invalid) + ": correct the device or its network");
  if (!r.host_side.exists())
    return fail(errc::unavailable,
                "the network " + in_quotes(n.link) + " has not been created on this member yet");
  return r;
}

host_net::arguments add_address_command(const std::string& address, int family,
                                        const std::string& interface) {
  host_net::arguments command{"addr", "add", address, "dev", interface};
  if (family == 6) command.emplace_back("nodad");
  return command;
}

void add_overlay_routes(host_net::batch& to, const routed_nic& r) {
  // dnsmasq closes TCP connections that arrive at an interface without an address of their family.
  to.add({"addr", "replace", "127.0.0.2/32", "dev", r.host_name});
  for (const auto& address : r.addresses) {
    to.add({"neigh", "replace", address.text(), "lladdr", r.hwaddr.text(), "dev", r.host_name,
            "nud", "permanent"});
    to.add({"route", "replace", address.text(), "dev", r.host_name, "mtu", std::to_string(r.mtu)});
  }
  for (const auto& range : r.routes)
    if (const auto via = r.address_of(range.host.family))
      to.add({"route", "replace", range.text(), "via", via->text(), "dev", r.host_name, "onlink"});
}

void add_host_routes(host_net::batch& to, const routed_nic& r) {
  const auto add_route = [&](const net::prefix& range, const std::optional<net::address>& via) {
    const auto add_to = [&](const char* keyword, const std::string& table) {
      host_net::arguments command{"route", "add", range.text(), "dev", r.host_name, keyword, table};
      if (via) command.insert(command.end(), {"via", via->text(), "onlink"});
      to.add(command);
    };
    const auto& routing = r.routing.at(range.host.family);
    for (const auto table : routing.tables) add_to("table", std::to_string(table));
    if (!r.vrf.empty()) add_to("vrf", r.vrf);
  };
  if (!r.vrf.empty()) to.add({"link", "set", "dev", r.host_name, "vrf", r.vrf});
  for (const int family : {4, 6})
    if (r.address_of(family))
      to.add(add_address_command(r.routing.at(family).gateway, family, r.host_name));
  for (const auto& address : r.addresses) {
    add_route(net::prefix::of(address), std::nullopt);
    if (!r.parent.empty()) to.add({"neigh", "replace", "proxy", address.text(), "dev", r.parent});
  }
  for (const auto& range : r.routes) add_route(range, r.address_of(range.host.family));
}

std::vector<std::pair<std::string, const char*>> host_side_sysctls(const routed_nic& r) {
  if (r.is_overlay)
    return {{"ipv4/conf/" + r.host_name + "/proxy_arp", "1"},
            {"ipv4/neigh/" + r.host_name + "/proxy_delay", "0"}};
  std::vector<std::pair<std::string, const char*>> all{{"ipv4/ip_forward", "1"}};
  // The instance must not configure the host with router advertisements.
  if (const auto setting = "ipv6/conf/" + r.host_name + "/accept_ra"; host_net::sysctl({}, setting))
    all.emplace_back(setting, "0");
  if (!r.address_of(6)) return all;
  all.emplace_back("ipv6/conf/" + r.host_name + "/forwarding", "1");
  if (!r.parent.empty())
    for (const char* name : {"/forwarding", "/proxy_ndp"})
      all.emplace_back("ipv6/conf/" + r.parent + name, "1");
  return all;
}

/// Configures the host-side interface and its routes.
/// @param commands earlier commands that create or resize the interface
status configure_host_side(host_net::batch commands, const routed_nic& r) {
  commands.add({"link", "set", "dev", r.host_name, "up"});
  if (r.is_overlay)
    add_overlay_routes(commands, r);
  else
    add_host_routes(commands, r);
  MUSTER_TRY(commands.run(r.host_side));
  for (const auto& [name, value] : host_side_sysctls(r))
    MUSTER_TRY(host_net::set_sysctl(r.host_side, name, value));
  return ok();
}

/// Adds the commands that give an overlay NIC its IPv6 address and default route without waiting
/// for a router advertisement. Adds none if the container has IPv6 disabled.
status add_overlay_ipv6(host_net::batch& to, const routed_nic& r, const netns& inside) {
  const auto settings = "ipv6/conf/" + r.name;
  const auto disabled = host_net::sysctl(inside, settings + "/disable_ipv6");
  if ((!r.inside6 && r.has_automatic_address6) || !disabled || *disabled != "0") return ok();
  // IPv6 autoconfiguration (SLAAC) is disabled unless it would produce the address that the cluster
  // assigned. The container would prefer any other autoconfigured address as its source address,
  // but the router has no route to it.
  const bool is_derived =
      r.has_automatic_address6 && net::eui64(*r.inside6, r.hwaddr) == r.inside6->host;
  for (const auto& [name, is_on] : {std::pair{"/autoconf", is_derived},
                                    {"/accept_ra_defrtr", r.inside6 && r.has_automatic_gateway6}})
    MUSTER_TRY(host_net::set_sysctl(inside, settings + name, is_on ? "1" : "0"));
  if (!r.inside6) return ok();
  to.add({"addr", "replace", r.inside6->text(), "dev", r.name, "nodad", "noprefixroute"});
  const auto router = net::eui64(*net::prefix::parse("fe80::/64"), r.gateway_hwaddr);
  if (!r.has_automatic_gateway6)
    to.add({"route", "replace", net::prefix{r.inside6->host, 64}.subnet().text(), "via",
            router.text(), "dev", r.name});
  if (!r.gateway6) return ok();
  // The router forwards all packets, but answers NDP only for its link-local address.
  if (r.gateway6 != router) {
    to.add(
        {"neigh", "replace", r.gateway6->text(), "lladdr", r.gateway_hwaddr.text(), "dev", r.name});
    to.add({"route", "replace", r.gateway6->text(), "dev", r.name});
  }
  const auto routes = host_net::routes(inside);
  MUSTER_TRY(routes);
  const bool has_default = std::ranges::any_of(*routes, [](const host_net::route& route) {
    return route.destination == *net::prefix::parse("::/0") && route.metric == overlay_ipv6_metric;
  });
  if (!has_default)
    to.add({"route", "add", "::/0", "via", r.gateway6->text(), "dev", r.name, "metric",
            std::to_string(overlay_ipv6_metric)});
  return ok();
}

status configure_inside(const routed_nic& r, const netns& inside) {
  host_net::batch commands;
  commands.add({"link", "set", "dev", r.name, "up"});
  if (r.is_overlay) {
    if (r.static_address) commands.add({"addr", "add", r.static_address->text(), "dev", r.name});
    if (r.static_gateway)
      commands.add(
          {"route", "append", "default", "via", r.static_gateway->text(), "dev", r.name, "onlink"});
    MUSTER_TRY(add_overlay_ipv6(commands, r, inside));
    return commands.run(inside);
  }
  for (const auto& address : r.addresses)
    commands.add(add_address_command(address.text(), address.family, r.name));
  for (const int family : {4, 6}) {
    if (!r.address_of(family) || !r.routing.at(family).has_default_route) continue;
    commands.add({"route", "add", r.routing.at(family).gateway, "dev", r.name});
    commands.add(
        {"route", "add", "default", "via", r.routing.at(family).gateway, "dev", r.name, "onlink"});
  }
  return commands.run(inside);
}

/// Removes the router's routes and neighbour entry for an address that the NIC no longer has.
status unroute_address(const routed_nic& r, const net::address& old) {
  const auto index = interface_index(r.host_side, r.host_name);
  const auto routes = host_net::routes(r.host_side);
  MUSTER_TRY(routes);
  host_net::batch commands;
  for (const auto& route : *routes)
    if (route.link_index == index &&
        (route.gateway == old || route.destination == net::prefix::of(old)))
      commands.add({"route", "del", route.destination.text(), "dev", r.host_name});
  commands.add({"neigh", "flush", "to", old.text(), "dev", r.host_name, "nud", "permanent"});
  return commands.run(r.host_side);
}

status replace_ipv6_inside(const routed_nic& r, const std::optional<net::address>& old,
                           const netns& inside) {
  const auto addresses = host_net::addresses(inside);
  MUSTER_TRY(addresses);
  const auto index = interface_index(inside, r.name);
  host_net::batch commands;
  for (const auto& present : *addresses)
    if (present.link_index == index && present.value.host == old)
      commands.add({"addr", "del", present.value.text(), "dev", r.name});
  MUSTER_TRY(add_overlay_ipv6(commands, r, inside));
  return commands.run(inside);
}

}  // namespace

bool is_routed_nic(const nic& n) {
  return n.type == nic_type::overlay || n.type == nic_type::routed;
}

status check_routed_nic(const container& c, const nic& n) {
  const auto r = resolve_routed_nic(c, n);
  return r ? ok() : status(r.error());
}

status create_routed_nic(const container& c, const nic& n, pid_t init) {
  const auto r = resolve_routed_nic(c, n);
  MUSTER_TRY(r);
  const bool has_chosen_name = !r->is_overlay && !is_generated_name(n.host_name);
  MUSTER_TRY(has_chosen_name ? check_name_is_free(c.uuid, n)
                             : delete_interface(r->host_side, r->host_name));
  const auto mtu = std::to_string(r->mtu);
  // On an overlay network, the router's end of the veth pair gets the maximum MTU, so that the
  // router receives an oversized packet and can answer it with an ICMP error.
  host_net::arguments pair{"link",       "add", "dev",
                           r->host_name, "mtu", r->is_overlay ? "65535" : mtu};
  if (r->is_overlay) pair.insert(pair.end(), {"address", r->gateway_hwaddr.text()});
  pair.insert(pair.end(), {"type", "veth", "peer", "name", r->name, "address", r->hwaddr.text(),
                           "mtu", mtu, "netns", std::to_string(init)});
  host_net::batch commands;
  commands.add(pair);
  if (has_chosen_name) {
    MUSTER_TRY(std::exchange(commands, {}).run({}));
    MUSTER_TRY(mark_host_interface(c.uuid, n));
  }
  MUSTER_TRY(configure_host_side(std::move(commands), *r));
  return configure_inside(*r, netns::of_process(init));
}

status probe_neighbours(const nic& n) {
  if (n.type != nic_type::routed || n.link.empty()) return ok();
  MUSTER_TRY(prepare_vlan(n));
  const auto parent = parent_link(n);
  for (const auto& address : addresses_of_nic(n)) {
    if (n.unprobed.contains(address.family)) continue;
    const auto is_used = host_net::is_address_in_use(parent, address);
    MUSTER_TRY(is_used);
    if (*is_used)
      return fail(errc::refused, "IP address " + in_quotes(address.text()) +
                                     " in use on parent network " + in_quotes(parent) +
                                     ": choose another address for the NIC " + in_quotes(n.device) +
                                     ", or set ipv" + std::to_string(address.family) +
                                     ".neighbor_probe=false");
  }
  return ok();
}

status reconnect_routed_nic(const container& c, const nic& n) {
  const auto r = resolve_routed_nic(c, n);
  MUSTER_TRY(r);
  auto flushed = host_net::run_ip(r->host_side, {"addr", "flush", "dev", r->host_name});
  return flushed ? configure_host_side({}, *r) : flushed;
}

status route_to_tap(const container& c, const nic& n) {
  const auto r = resolve_routed_nic(c, n);
  MUSTER_TRY(r);
  host_net::batch commands;
  if (r->is_overlay)
    commands.add(
        {"link", "set", "dev", r->host_name, "address", r->gateway_hwaddr.text(), "mtu", "65000"});
  else
    commands.add({"link", "set", "dev", r->host_name, "mtu", std::to_string(r->mtu)});
  return configure_host_side(std::move(commands), *r);
}

status update_overlay_nic(const container& c, const nic& was, const nic& n, pid_t init) {
  if (was.mtu == n.mtu && was.ipv6 == n.ipv6 && was.own6 == n.own6 && was.gate == n.gate)
    return ok();
  const auto r = resolve_routed_nic(c, n);
  MUSTER_TRY(r);
  const auto old = was.ipv6.empty() ? std::nullopt : std::optional(was.ipv6.front());
  const bool has_new_address = old != r->address_of(6);
  if (old && has_new_address) MUSTER_TRY(unroute_address(*r, *old));
  host_net::batch commands;
  if (was.gate != n.gate)
    commands.add({"link", "set", "dev", r->host_name, "address", r->gateway_hwaddr.text()});
  if (n.is_connected) add_overlay_routes(commands, *r);
  if (auto routed = commands.run(r->host_side); !routed || (!has_new_address && was.own6 == n.own6))
    return routed;
  return replace_ipv6_inside(*r, old, netns::of_process(init));
}

std::string proxy_entries_of(const nic& n) {
  std::string lines;
  if ((n.type != nic_type::routed && n.mode != nic_mode::l3s) || n.link.empty()) return lines;
  for (const auto& address : addresses_of_nic(n))
    lines += "proxy " + address.text() + " dev " + parent_link(n) + "\n";
  return lines;
}

status remove_proxy_entries(const std::string& lines) {
  host_net::batch commands;
  std::istringstream words(lines);
  for (std::string word; words >> word;) {
    std::string address_text;
    std::string parent_text;
    if (word != "proxy" || !(words >> address_text >> word >> parent_text)) continue;
    const auto address = net::address::parse(address_text);
    const auto parent = net::interface_name::parse(parent_text);
    if (!address || !parent || interface_index({}, parent->text()) == 0) continue;
    for (const char* action : {"replace", "del"})  // "del" alone fails if the entry is missing
      commands.add({"neigh", action, "proxy", address->text(), "dev", parent->text()});
  }
  return commands.run({});
}

}  // namespace muster::instances

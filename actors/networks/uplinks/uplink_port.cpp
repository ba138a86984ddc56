#include "actors/networks/uplinks/uplink_port.hpp"

#include "actors/host/instance_devices/run_steps.hpp"
#include "actors/host/instance_devices/vlans.hpp"
#include "actors/host/net/gratuitous_arp.hpp"
#include "actors/host/net/nftables.hpp"
#include "actors/host/net/routes.hpp"
#include "actors/networks/rules/uplink_rules.hpp"
#include "actors/networks/uplinks/edge.hpp"
#include "actors/networks/uplinks/gateway_choice.hpp"
#include "actors/state/networks/uplinks.hpp"
#include "schemas/basic/quotes.hpp"
#include "schemas/basic/units.hpp"
#include "storage/disk/sha256.hpp"

namespace muster::networks {

namespace {

/// The kernel would delay proxy replies by up to 0.8 s, and repeat a lost request only after 1 s.
/// It would also answer a neighbour's global IPv6 address from an internal address of the edge.
constexpr std::pair<std::string_view, const char*> port_sysctls[]{
    {"ipv4/conf/port/proxy_arp", "1"},          {"ipv4/neigh/port/proxy_delay", "0"},
    {"ipv4/neigh/port/retrans_time_ms", "300"}, {"ipv4/conf/all/send_redirects", "0"},
    {"ipv4/conf/port/send_redirects", "0"},     {"ipv6/conf/all/proxy_ndp", "1"},
    {"ipv6/neigh/port/proxy_delay", "0"},       {"ipv6/neigh/port/retrans_time_ms", "300"},
    {"ipv6/conf/port/use_oif_addrs_only", "1"}};

status create_port(const host_net::netns& edge, const network& uplink, const host_net::link& parent,
                   const net::mac_address& hwaddr) {
  instances::nic way;
  way.type = parent.kind == "bridge" ? instances::nic_type::veth : instances::nic_type::macvlan;
  way.link = parent.name;
  way.host_name = "muop" + sha256_hex(edge.file()).substr(0, 8);
  way.has_gvrp = units::is_true(value_in(uplink.config, "gvrp"));
  instances::assign_vlan(way, value_in(uplink.config, "vlan"));
  MUSTER_TRY(instances::prepare_vlan(way));
  const auto mtu = std::to_string(net::parse_uplink_config(uplink.config).mtu.value_or(parent.mtu));
  if (way.type == instances::nic_type::macvlan)
    return host_net::add_link({}, "port",
                              {"link", instances::parent_link(way), "netns", edge.file(), "address",
                               hwaddr.text(), "mtu", mtu, "type", "macvlan", "mode", "bridge"});
  // A bridge adopts the lowest MAC address and the lowest MTU of its ports, and must keep its own.
  auto added =
      host_net::add_link({}, way.host_name,
                         {"address", "fe:ff:ff:ff:ff:ff", "mtu", std::to_string(parent.mtu),
                          "master", parent.name, "up", "type", "veth", "peer", "name", "port",
                          "address", hwaddr.text(), "mtu", mtu, "netns", edge.file()});
  return added ? instances::join_vlan(way) : added;
}

/// Returns a hash of the settings whose change requires recreating the port.
std::string port_identity(const acting_member& me, const network& uplink,
                          const host_net::link& parent) {
  auto text = me.cluster + " " + std::to_string(uplink.gateway_term) + " " +
              std::to_string(parent.index) + " " + std::to_string(parent.mtu);
  for (const char* key : {"vlan", "mtu", "ipv4.gateway", "ipv6.gateway", "ipv4.address",
                          "ipv6.address", "gvrp", "ipv4.gateway.hwaddr", "ipv6.gateway.hwaddr"})
    text += " " + value_in(uplink.config, key);
  return sha256_hex(text);
}

}  // namespace

result<host_net::link> usable_parent(const network& uplink, member_id self) {
  const auto name = uplink_parent(uplink, self);
  auto parent = host_net::link_named({}, name);
  if (parent && *parent && !(*parent)->is_up) {
    MUSTER_TRY(host_net::set_link({}, name, {"up"}));
    parent = host_net::link_named({}, name);
  }
  MUSTER_TRY(parent);
  const auto subject = "The parent interface " + in_quotes(name);
  if (!*parent)
    return fail(errc::refused, subject + " does not exist: create it, or change the key parent");
  if (!(*parent)->has_carrier && uplink.type != "bridge")
    return fail(errc::refused, subject + " has no carrier: check its cable and its switch port");
  if (net::parse_uplink_config(uplink.config).mtu > (*parent)->mtu && uplink.type != "bridge")
    return fail(errc::refused, subject + " has an MTU of only " + std::to_string((*parent)->mtu) +
                                   ": raise it, or lower the key mtu");
  return **parent;
}

result<uplink_port::stage> uplink_port::prepare(const acting_member& me, const network& uplink,
                                                const host_net::link& parent) {
  const auto identity = port_identity(me, uplink, parent);
  auto found = host_net::link_named(edge_, "port");
  MUSTER_TRY(found);
  port_ = found->value_or(host_net::link{});
  if (port_.alias == identity) return port_.is_up ? stage::connected : stage::waiting;
  const auto done = instances::run_steps(
      {[&] { return delete_port(edge_); },
       [&] {
         return create_port(edge_, uplink, parent, state::outside_mac(*me.view, uplink.head.id));
       },
       [&] { return host_net::load_ruleset(edge_, closed_port_rules()); },
       [&] { return host_net::set_link(edge_, "port", {"alias", identity}); }});
  found = done ? host_net::link_named(edge_, "port") : done.error();
  MUSTER_TRY(found);
  port_ = found->value_or(host_net::link{});
  return stage::created;
}

status uplink_port::bring_up(const net::uplink_config& config) const {
  for (const auto& [name, value] : port_sysctls)
    if (name.starts_with("ipv4") || host_net::has_ipv6())
      MUSTER_TRY(host_net::set_sysctl(edge_, std::string(name), value));
  host_net::batch commands;
  commands.add({"link", "set", "dev", "port", "up"});
  commands.add({"neigh", "flush", "proxy", "dev", "port"});
  for (const auto& gateway : {config.ipv4.gateway, config.ipv6.gateway}) {
    if (!gateway || (!gateway->host.is_v4() && !host_net::has_ipv6())) continue;
    if (const auto& hwaddr = config.family(gateway->host.family).gateway_hwaddr)
      commands.add({"neigh", "replace", gateway->host.text(), "lladdr", hwaddr->text(), "dev",
                    "port", "nud", "permanent"});
    commands.add({"route", "replace", gateway->subnet().text(), "dev", "port"});
    commands.add({"route", "replace", gateway->host.is_v4() ? "0.0.0.0/0" : "::/0", "via",
                  gateway->host.text(), "dev", "port"});
  }
  return commands.run(edge_);
}

status uplink_port::connect(const net::uplink_config& config) {
  const auto routes = host_net::routes(edge_);
  MUSTER_TRY(routes);
  std::set<net::prefix> wanted;
  for (const auto& route : *routes)
    if (route.protocol == answered_protocol) wanted.insert(route.destination);
  if (!port_.is_up) answered_.reset();
  if (answered_ == wanted) return ok();
  auto unwanted = answered_.value_or(std::set<net::prefix>{});
  std::vector<net::range> ranges;
  std::optional<net::address> source;
  host_net::batch commands;
  for (const auto& one : wanted) {
    ranges.push_back(one.addresses());
    if (!source && config.ipv4.gateway && config.ipv4.gateway->addresses().contains(one.host))
      source = one.host;
    if (unwanted.erase(one) == 0 && !one.host.is_v4())
      commands.add({"neigh", "replace", "proxy", one.host.text(), "dev", "port"});
  }
  for (const auto& one : unwanted)
    if (!one.host.is_v4()) commands.add({"neigh", "del", "proxy", one.host.text(), "dev", "port"});
  const auto apply = [&]() -> status {
    MUSTER_TRY(host_net::load_ruleset(edge_, arp_rules(ranges, source)));
    if (!answered_) MUSTER_TRY(bring_up(config));
    return commands.run(edge_);
  };
  const auto done = apply();
  answered_ = done ? std::optional(std::move(wanted)) : std::nullopt;
  return done ? announce() : done;
}

status uplink_port::announce() const {
  std::vector<net::address> all;
  for (const auto& one : answered_.value_or(std::set<net::prefix>{}))
    if (one.host.is_v4() && one == net::prefix::of(one.host)) all.push_back(one.host);
  if (all.empty())
    all.emplace_back();  // without IPv4, the switches still have to learn the MAC address
  return host_net::send_gratuitous_arp(edge_, port_, all);
}

}  // namespace muster::networks

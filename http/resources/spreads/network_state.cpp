#include "actors/host/bridge_state.hpp"
#include "actors/host/instance_devices/vlans.hpp"
#include "actors/networks/drivers/network_driver.hpp"
#include "actors/node/node.hpp"
#include "actors/reconcile/nic_spec.hpp"
#include "actors/state/network_users.hpp"
#include "actors/state/networks/acls.hpp"
#include "actors/state/networks/host_reports.hpp"
#include "actors/state/networks/leases.hpp"
#include "actors/state/networks/uplinks.hpp"
#include "http/reports/calls.hpp"
#include "http/resources/instances/instance_json.hpp"
#include "http/resources/resources.hpp"
#include "http/resources/spreads/leases.hpp"
#include "http/resources/spreads/spread_json.hpp"
#include "http/resources/spreads/visible_networks.hpp"
#include "schemas/net/network_config.hpp"
#include "schemas/network_kinds.hpp"
#include "schemas/projects.hpp"
#include "schemas/witnesses.hpp"

#include <unistd.h>

/// What networks are on this server now: their interfaces, and the addresses they have given out.
namespace muster::http {

namespace {

std::string interface_of(const network& n, member_id here) {
  if (!kind_of_network(n.type).has_parent) return n.name;
  const auto part = n.across.parts.find(here);
  if (part == n.across.parts.end()) return {};
  instances::nic way;
  auto parent = way.link = value_in(part->second.config, "parent");
  instances::assign_vlan(way, value_in(n.config, "vlan"));
  // The VLAN interface is created when the first NIC needs it.
  auto vlan = instances::parent_link(way);
  return instances::read_vlan(vlan) ? vlan : parent;
}

void write_bridge(json_writer& w, const std::string& name) {
  const auto bridge = host::read_bridge(name);
  w.key("bridge").begin_object().field("id", bridge.id).field("stp", bridge.has_stp);
  w.field("forward_delay", bridge.forward_delay).field("vlan_default", bridge.default_vlan);
  w.field("vlan_filtering", bridge.filters_vlans).key("upper_devices").begin_array();
  for (const auto& port : bridge.ports) w.value(port);
  w.end_array().end_object();
}

void write_bond(json_writer& w, const std::string& name) {
  const auto bond = host::read_bond(name);
  if (!bond) {
    w.key("bond").null();
    return;
  }
  w.key("bond")
      .begin_object()
      .field("mode", bond->mode)
      .field("transmit_policy", bond->transmit_policy);
  w.field("up_delay", bond->up_delay).field("down_delay", bond->down_delay);
  w.field("mii_frequency", bond->mii_frequency).field("mii_state", bond->mii_state);
  w.key("lower_devices").begin_array();
  for (const auto& port : bond->ports) w.value(port);
  w.end_array().end_object();
}

void write_vlan(json_writer& w, const std::string& name) {
  w.key("vlan");
  if (const auto vlan = instances::read_vlan(name))
    w.begin_object()
        .field("lower_device", vlan->parent)
        .field("vid", std::uint64_t{vlan->id})
        .end_object();
  else
    w.null();
}

/// The members that hold the listen addresses of the network, separated by commas.
std::string chassis_of(const state_view& s, const network& n) {
  if (const auto uplink = state::uplink_network_of(s, n))
    return s.row<member>({}, {uplink->gateway.value}).value_or(member{}).name;
  const auto hosts = state::member_hosts(s);
  std::set<std::string> holders;
  for (const auto where : {table::network_forward, table::load_balancer})
    s.each(where, project_id{n.head.id.value}, [&](const object& row) {
      if (const auto listen = net::address::parse(name_of(row)))
        for (auto& name : state::members_serving(hosts, *listen)) holders.insert(std::move(name));
      return true;
    });
  std::string names;
  for (const auto& name : holders) names += (names.empty() ? "" : ",") + name;
  return names;
}

/// Of one that is the same on all members: as its gateway is everywhere.
std::string state_of_all(const state_view& s, const network& n) {
  json_writer w;
  w.begin_object().key("addresses").begin_array();
  for (const auto& [key, family] : {std::pair{"ipv4.address", "inet"}, {"ipv6.address", "inet6"}}) {
    const auto address = value_in(n.config, key);
    const auto slash = address.find('/');
    if (slash != std::string::npos)
      w.begin_object()
          .field("family", family)
          .field("address", address.substr(0, slash))
          .field("netmask", address.substr(slash + 1))
          .field("scope", "link")
          .end_object();
  }
  w.end_array().key("counters").begin_object();
  for (const char* count : {"bytes_received", "bytes_sent", "packets_received", "packets_sent"})
    w.field(count, 0);
  w.end_object().field("hwaddr", value_in(n.config, "bridge.hwaddr"));
  const auto mtu = units::number(value_in(n.config, "bridge.mtu")).value_or(0);
  w.field("mtu", mtu).field("state", "up").field("type", "broadcast");
  for (const char* none : {"bond", "bridge", "vlan"}) w.key(none).null();
  w.key("ovn").begin_object().field("chassis", chassis_of(s, n));
  for (const char* text : {"logical_router", "logical_switch"}) w.field(text, "");
  w.field("uplink_ipv4", value_in(n.config, net::outside_address_key(4)));
  w.field("uplink_ipv6", value_in(n.config, net::outside_address_key(6)));
  return w.end_object().end_object().take();
}

/// A client with bounds looks into networks of its own project only.
bool may_look_into(const caller& who, const std::optional<network>& n) {
  return who.sees(every_project) || (n && n->head.project);
}

response show_state(api& a, const request& r, const state_view& s) {
  const auto& name = r.found.at("name");
  const auto n = find_network(s, api::project_of(s, r, ""), name);
  if (!may_look_into(a.caller_of(r), n) ||
      (!(n && n->head.project) && !sees_network(s, r, a.caller_of(r), name, n.has_value())))
    return error(404, "Network not found");
  if (const auto target = r.parameter("target"); !target.empty()) {
    const auto m = s.by_name<member>({}, target);
    if (!m) return error(404, "Cluster member not found");
    if (m->id() != a.server().self()) return a.forward(r, *m);
  }
  if (n && kind_of_network(n->type).is_cluster_wide) return sync(state_of_all(s, *n));
  const auto all = host::interfaces_of(::getpid());
  const auto interface = n ? interface_of(*n, a.server().self()) : name;  // of the server itself
  const auto at = all.find(interface);
  if (at == all.end()) return error(404, n ? "Network interface not found" : "Network not found");
  json_writer w;
  write_interface(w.begin_object(), at->second, false);
  write_bond(w, interface);
  // /sys may show another network namespace.
  const bool is_ours = n && kind_of_network(n->type).nictype == "bridged";
  if (is_ours || host::is_bridge(interface))
    write_bridge(w, interface);
  else
    w.key("bridge").null();
  write_vlan(w, interface);
  return sync(w.key("ovn").null().end_object().take());
}

/// Null: its addresses are given out by others.
const networks::network_driver* lender_of(const network& n) {
  const auto* d = keeper::find_driver(networks::network_drivers(), n.type);
  return d && d->leases ? d : nullptr;
}

/// Returns the leases that this server has given out.
reports::dhcp_leases own_leases(api& a, const network& n) {
  reports::dhcp_leases own;
  if (is_witness(*a.server().local_view(), a.server().self())) return own;
  const auto location = a.server().is_clustered() ? a.server().name() : std::string("none");
  if (const auto* lender = lender_of(n))
    for (const auto& l : lender->leases(a.server().data_dir(), n))
      own.all.push_back({l.hostname, l.hwaddr, l.address, l.type, location});
  return own;
}

/// The addresses that follow from the cluster state, and the instance of each MAC address.
struct assigned_leases {
  std::vector<reports::dhcp_lease> all;
  std::map<std::string, std::pair<project_id, std::string>> users;
};

assigned_leases leases_in_state(api& a, const state_view& s, const network& n) {
  assigned_leases known;
  const auto config = net::parse_network_config(n.config);
  state::each_instance_on(s, n, [&](const instance& user, const device_map& nics) {
    const auto location = a.server().is_clustered()
                              ? s.row<member>({}, {user.owner.value}).value_or(member{}).name
                              : "none";
    for (const auto& nic : instances::nics_of(s, nics, user.uuid, user.owner, user.head.project)) {
      const auto hwaddr = net::mac_address::parse(nic.hwaddr);
      if (!hwaddr) continue;
      known.users[hwaddr->text()] = {user.head.project, user.name};
      const auto add = [&](const std::string& text, const char* type) {
        if (const auto address = net::address::parse(text))
          known.all.push_back({user.name, hwaddr->text(), address->text(), type, location});
      };
      for (const char* key : {"ipv4.address", "ipv6.address"})
        add(net::nic_address(nics.at(nic.device), key), "static");
      add(value_in(state::leases_of(s, user), nic.device), "dynamic");
      for (const auto& address : nic.ipv6) add(address.text(), "dynamic");
      if (n.type == "bridge" && config.ipv6.gateway && !config.has_stateful_dhcp6)
        add(net::eui64(*config.ipv6.gateway, *hwaddr).text(), "dynamic");
    }
  });
  return known;
}

std::vector<reports::dhcp_lease> uplink_leases(const state_view& s, const network& n) {
  std::vector<reports::dhcp_lease> all;
  for (const auto& overlay : state::overlays_on(s, n))
    for (const int family : {4, 6})
      if (const auto address = value_in(overlay.config, net::outside_address_key(family));
          !address.empty())
        all.push_back(
            {project_name(s, state::home_of_acls(s, overlay)) + "-" + overlay.name + ".uplink", "",
             address, "uplink", ""});
  return all;
}

response show_leases(api& a, const request& r, const state_view& s) {
  const auto n = find_network(s, api::project_of(s, r, ""), r.found.at("name"));
  if (!n || !may_look_into(a.caller_of(r), n)) return error(404, "Network not found");
  if (!lender_of(*n))
    return error(400, "Leases of networks of type " + n->type + " are not tracked by this server");
  return sync(leases_everywhere(a, s, *n, api::project_of(s, r, "")));
}

}  // namespace

std::string leases_everywhere(api& a, const state_view& s, const network& n, project_id only) {
  if (!lender_of(n)) return "[]";
  const bool is_overlay = kind_of_network(n.type).is_cluster_wide;
  auto [all, users] = leases_in_state(a, s, n);
  std::ranges::move(uplink_leases(s, n), std::back_inserter(all));
  std::vector members{own_leases(a, n)};
  if (!is_overlay)
    std::ranges::move(
        a.work().query_others(s, reports::list_leases{project_name(s, n.head.project), n.name}),
        std::back_inserter(members));
  for (const auto& one : members)
    for (const auto& lease : one.all)
      if (!is_overlay || lease.type == "gateway") all.push_back(lease);
  std::stable_partition(all.begin(), all.end(),
                        [](const auto& one) { return one.type == "gateway"; });
  json_writer w;
  w.begin_array();
  std::set<std::string> seen;
  for (auto& lease : all) {
    if (!net::mac_address::parse(lease.hwaddr)) lease.hwaddr.clear();  // DHCPv6 has an IAID instead
    if (const auto user = users.find(text_rules::lower(lease.hwaddr)); user != users.end()) {
      if (only && user->second.first != only) continue;
      if (lease.hostname.empty()) lease.hostname = user->second.second;
    }
    if (seen.insert(lease.address + (lease.type == "gateway" ? "" : " " + lease.location)).second)
      reports::write_lease(w, lease);
  }
  return w.end_array().take();
}

void add_network_state_routes(router& routes, api& a) {
  routes.add("GET", "/1.0/networks/{name}/state",
             a.reading([&a](const request& r, const captures&, const state_view& s) {
               return show_state(a, r, s);
             }));
  routes.add("GET", "/1.0/networks/{name}/leases",
             a.reading([&a](const request& r, const captures&, const state_view& s) {
               return show_leases(a, r, s);
             }));
  a.calls().on<reports::list_leases>([&a](const rpc::incoming&, const reports::list_leases& r) {
    const auto view = a.server().local_view();
    const auto in = view->find(table::project, {},
                               r.project.empty() ? std::string(default_project) : r.project);
    const auto n = find_network(*view, in ? project_id{in->value} : project_id{}, r.network);
    return n ? own_leases(a, *n) : reports::dhcp_leases{};
  });
}

}  // namespace muster::http

#include "tools/box/devices/static_addresses.hpp"

#include "actors/host/instance_devices/run_steps.hpp"
#include "actors/host/instance_devices/vlans.hpp"
#include "actors/host/net/programs.hpp"
#include "actors/host/net/routes.hpp"
#include "tools/box/devices/routed_nics.hpp"

#include <algorithm>
#include <set>

namespace muster::instances {

namespace {

/// Marks the host's routes to ipvlan NICs, which outlive the NICs' interfaces.
constexpr unsigned ipvlan_protocol = 187;

/// Makes the host answer ARP and NDP for the NIC's addresses. The kernel does so only for addresses
/// that it routes to another interface than the parent.
status route_ipvlan(const nic& n) {
  MUSTER_TRY(unroute_ipvlan(n));
  const auto parent = parent_link(n);
  host_net::batch commands;
  std::set<std::string> sysctls;
  for (const auto& address : n.ipvlan_addresses) {
    std::set<std::uint64_t> tables{host_net::main_table};
    const auto& further = (address.host.is_v4() ? n.ipv4_tables : n.ipv6_tables).ids;
    tables.insert(further.begin(), further.end());
    for (const auto table : tables)
      commands.add({"route", "add", address.text(), "dev", "lo", "table", std::to_string(table),
                    "proto", std::to_string(ipvlan_protocol)});
    commands.add({"neigh", "replace", "proxy", address.host.text(), "dev", parent});
    sysctls.insert("ipv" + std::to_string(address.host.family) + "/conf/" + parent + "/forwarding");
    if (!address.host.is_v4()) sysctls.insert("ipv6/conf/" + parent + "/proxy_ndp");
  }
  for (const auto& name : sysctls) MUSTER_TRY(host_net::set_sysctl({}, name, "1"));
  return commands.run({});
}

}  // namespace

status configure_ipvlan(const nic& n, const netns& inside) {
  host_net::batch commands;
  std::set<int> families;
  for (const auto& address : n.ipvlan_addresses) {
    host_net::arguments add{"addr", "add", address.text(), "dev", n.name};
    if (!address.host.is_v4()) add.emplace_back("nodad");
    commands.add(add);
    families.insert(address.host.family);
  }
  for (const int family : families) {
    const auto& gateway = family == 4 ? n.gateway : n.gateway6.value;
    const char* everything = family == 4 ? "0.0.0.0/0" : "::/0";
    if (gateway)
      commands.add(
          {"route", "append", everything, "via", gateway->text(), "dev", n.name, "onlink"});
    else if (n.mode != nic_mode::l2 && !n.without_gateway.contains(family))
      commands.add({"route", "append", everything, "dev", n.name});
  }
  auto done = commands.run(inside);
  return done && n.mode != nic_mode::l2 ? route_ipvlan(n) : done;
}

status unroute_ipvlan(const nic& n) {
  if (n.type != nic_type::ipvlan || n.mode == nic_mode::l2) return ok();
  const auto routes = host_net::routes({});
  MUSTER_TRY(routes);
  host_net::batch commands;
  for (const auto& route : *routes)
    if (route.protocol == ipvlan_protocol &&
        std::ranges::count(n.ipvlan_addresses, route.destination) != 0)
      commands.add(host_net::route_command("del", route, "lo"));
  return run_steps({[&] { return remove_proxy_entries(proxy_entries_of(n)); },
                    [&] { return commands.run({}); }});
}

status configure_static_ipv6(const nic& n, const netns& inside) {
  const auto& own = n.own6.value;
  const auto settings = "ipv6/conf/" + n.name;
  if (!own && !host_net::sysctl(inside, settings + "/autoconf"))
    return ok();  // the interface has no IPv6
  for (const auto& [is_off, name] :
       {std::pair{!n.own6.is_automatic, "/autoconf"},
        {n.own6.is_off() || !n.gateway6.is_automatic, "/accept_ra_defrtr"}})
    MUSTER_TRY(is_off ? host_net::set_sysctl(inside, settings + name, "0") : ok());
  host_net::batch commands;
  if (own) commands.add({"addr", "add", own->text(), "dev", n.name, "nodad"});
  if (const auto& gateway = n.gateway6.value)
    commands.add({"route", "append", "::/0", "via", gateway->text(), "dev", n.name, "onlink"});
  return commands.run(inside);
}

}  // namespace muster::instances

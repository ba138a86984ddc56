#include "actors/networks/drivers/host_settings.hpp"
#include "actors/networks/drivers/overlay_router.hpp"

#include <algorithm>
#include <net/if.h>

namespace muster::networks {

namespace {

std::string uplink_mark(const overlay_router& router) {
  return interface_mark(router.data_dir) + ":" + std::to_string(router.model.row.head.id.value);
}

/// Reconciles the uplink's veth pair: deletes a pair that is not wanted or has another name, and
/// creates a missing pair.
status set_uplink_pair(const overlay_router& router, const uplink& link) {
  const auto inside = host_net::link_named(router.space, "out0");
  const auto outside = host_net::link_named({}, link.host_name);
  if (!inside || !outside) return inside ? outside.error() : inside.error();
  const bool is_wanted = router.model.config.has_uplink;
  if (is_wanted && *inside && (*inside)->alias.empty() && *outside &&
      (*inside)->peer == (*outside)->index)
    return ok();
  if (*inside) MUSTER_TRY(host_net::delete_link(router.space, "out0"));
  if (auto removed = *inside ? remove_unused_edges(router.data_dir) : ok(); !removed)
    return removed;
  if (!is_wanted) return ok();
  host_net::batch commands;
  if (*outside && (*outside)->alias != uplink_mark(router))
    return fail(errc::refused, "The uplink needs the interface name " + link.host_name +
                                   ", which another interface of this member has: rename it");
  // The host's end of the veth pair is left from an earlier router namespace of this network, which
  // some process keeps alive.
  if (*outside) commands.add({"link", "del", "dev", link.host_name});
  MUSTER_TRY(commands.run({}));
  return host_net::add_link({}, link.host_name,
                            {"type", "veth", "peer", "name", "out0", "netns", router.space.file()});
}

/// Returns the prefixes that the host routes into the veth pair that leads to the network's router:
/// the subnets without NAT, the external routes of NICs, and the internal addresses of forwards and
/// load balancers.
std::set<net::prefix> uplink_destinations(const network_model& model) {
  const auto routed = net::host_routes_of(model.row);
  std::set<net::prefix> all(routed.begin(), routed.end());
  for (const auto& port : model.ports)
    all.insert(port.external_routes.begin(), port.external_routes.end());
  for (const auto& service : model.services) all.insert(net::prefix::of(service.inner));
  std::erase_if(all, [&](const net::prefix& one) {
    return !one.host.is_v4() && (!model.config.ipv6.gateway || !host_net::has_ipv6());
  });
  return all;
}

/// Returns why the host must not route `destination` to the network's router; empty if it may. The
/// state machine has checked this against the addresses and routes that the members report, but a
/// report can be outdated, and the network may have been created before that check existed.
std::string host_route_conflict(const network_model& model, const net::prefix& destination,
                                const std::vector<host_net::route>& others) {
  for (const auto& host : model.hosts)
    for (const auto& own : host.addresses)
      if (destination.addresses().contains(own.host))
        return "it contains an address of member " + host.name;
  for (const auto& other : others) {
    if (other.destination == destination) return "the host has another route to it";
    if (other.gateway && destination.addresses().contains(*other.gateway) &&
        net::reserved_use(destination.addresses()).empty())
      return "it contains a gateway of the host";
  }
  return {};
}

/// Returns whether another member that runs on the same host already routes the destination to its
/// own router for this network.
bool is_routed_by_sibling(const overlay_router& router, const net::prefix& destination,
                          const std::vector<host_net::route>& others) {
  const auto id = ":" + std::to_string(router.model.row.head.id.value);
  return std::any_of(others.begin(), others.end(), [&](const host_net::route& other) {
    char name[IF_NAMESIZE] = "";
    if (other.destination != destination || !::if_indextoname(other.link_index, name)) return false;
    const auto link = host_net::link_named({}, name);
    return link && *link && (*link)->alias.starts_with("muster:") && (*link)->alias.ends_with(id);
  });
}

}  // namespace

status reconcile_uplink(const overlay_router& router) {
  const auto link = uplink_of(router.data_dir, router.model.row);
  if (auto there = set_uplink_pair(router, link); !there || !router.model.config.has_uplink)
    return there;
  std::vector outside{link.host4};
  std::vector inside{link.router4};
  if (router.model.config.ipv6.gateway) {
    outside.push_back(link.host6);
    inside.push_back(link.router6);
  }
  MUSTER_TRY(set_uplink_end({}, link.host_name, outside, uplink_mark(router)));
  MUSTER_TRY(set_uplink_end(router.space, "out0", inside, {}));
  MUSTER_TRY(enable_ipv4_forwarding());
  return router.model.config.ipv6.gateway ? enable_ipv6_forwarding() : ok();
}

status reconcile_host_routes(const overlay_router& router) {
  const auto link = uplink_of(router.data_dir, router.model.row);
  const auto end = host_net::link_named({}, link.host_name);
  MUSTER_TRY(end);
  if (!*end || (*end)->alias != uplink_mark(router)) return ok();  // there is no uplink
  auto others = host_net::routes({});
  MUSTER_TRY(others);
  auto missing = uplink_destinations(router.model);
  host_net::batch commands;
  std::erase_if(*others, [&](const host_net::route& one) {
    if (one.table != host_net::main_table) return true;
    if (one.link_index != (*end)->index) return false;
    const bool is_ours = one.gateway == link.router(one.destination.host.family).host;
    if (is_ours && missing.erase(one.destination) == 0)
      commands.add(host_net::route_command("del", one, link.host_name));
    return true;
  });
  status refused = ok();
  for (const auto& destination : missing) {
    if (is_routed_by_sibling(router, destination, *others)) continue;
    if (const auto why = host_route_conflict(router.model, destination, *others); !why.empty()) {
      refused = fail(errc::refused, "The host does not route " + destination.text() +
                                        " to the network: " + why + ". Use another subnet, or NAT");
      continue;
    }
    commands.add(host_net::route_command("add",
                                         {.destination = destination,
                                          .gateway = link.router(destination.host.family).host,
                                          .link_index = (*end)->index},
                                         link.host_name));
  }
  auto done = commands.run({});
  return done ? refused : done;
}

status set_uplink_end(const host_net::netns& where, const std::string& name,
                      const std::vector<net::prefix>& wanted, const std::string& alias) {
  const auto end = host_net::link_named(where, name);
  const auto addresses = host_net::addresses(where);
  if (!end || !addresses) return end ? addresses.error() : end.error();
  if (!*end) return fail(errc::refused, "The uplink " + name + " was deleted meanwhile");
  host_net::batch commands;
  if (!alias.empty() && (*end)->alias != alias)
    commands.add({"link", "set", "dev", name, "alias", alias});
  if (!(*end)->is_up) commands.add({"link", "set", "dev", name, "up"});
  set_addresses(commands, *addresses, **end, wanted);
  return commands.run(where);
}

}  // namespace muster::networks

#include "actors/host/instance_devices/run_steps.hpp"
#include "actors/host/net/nftables.hpp"
#include "actors/host/tree.hpp"
#include "actors/networks/drivers/overlay_router.hpp"
#include "actors/networks/rules/uplink_rules.hpp"
#include "actors/networks/uplinks/edge.hpp"
#include "storage/data_layout.hpp"

#include <unistd.h>

namespace muster::networks {

namespace {

/// The largest `bridge.mtu`. The way to the edge must never be the narrowest part of a path,
/// because the edge has no address from which it could report that.
constexpr const char* edge_link_mtu = "16384";

status prepare_edge(const host_net::netns& edge) {
  MUSTER_TRY(edge.create());
  const auto rules = host_net::firewall_rules(edge, {"inet", "edge"});
  MUSTER_TRY(rules);
  auto done = rules->empty() ? host_net::load_ruleset(edge, edge_rules()) : ok();
  return done ? enable_routing(edge) : done;
}

/// Creates the veth pair between the router and the edge. Returns whether the pair is new.
result<bool> connect_to_edge(const overlay_router& router, const host_net::netns& edge,
                             const std::string& name, const std::string& alias) {
  const auto alone = lock_edges(router.data_dir);
  MUSTER_TRY(alone);
  MUSTER_TRY(prepare_edge(edge));
  const auto inside = host_net::link_named(router.space, "out0");
  MUSTER_TRY(inside);
  auto outside = host_net::link_named(edge, name);
  if (outside && *outside && *inside && (*inside)->alias == alias) return false;
  if (auto gone = *inside ? host_net::delete_link(router.space, "out0") : ok(); !gone)
    return gone.error();
  outside = host_net::link_named(edge, name);
  MUSTER_TRY(outside);
  auto done = *outside ? host_net::delete_link(edge, name) : ok();
  if (done)
    done = host_net::add_link(edge, name,
                              {"mtu", edge_link_mtu, "type", "veth", "peer", "name", "out0", "mtu",
                               edge_link_mtu, "netns", router.space.file()});
  return done ? result<bool>(true) : done.error();
}

status reconcile_edge_routes(const network_model& model, const host_net::netns& edge,
                             const uplink& link) {
  const auto end = host_net::link_named(edge, link.host_name);
  const auto actual = host_net::routes(edge);
  if (!end || !actual) return end ? actual.error() : end.error();
  if (!*end)
    return fail(errc::refused, "The connection to the uplink network was deleted meanwhile");
  std::set<host_net::route> missing;
  for (const auto& [destination, is_answered] : edge_destinations(model))
    if (destination.host.is_v4() || host_net::has_ipv6())
      missing.insert({.destination = destination,
                      .gateway = link.router(destination.host.family).host,
                      .link_index = (*end)->index,
                      .protocol = is_answered ? answered_protocol : route_protocol});
  host_net::batch commands;
  for (const auto& one : *actual)
    if (one.link_index == (*end)->index && one.gateway && missing.erase(one) == 0)
      commands.add(host_net::route_command("del", one, link.host_name));
  for (const auto& one : missing)
    commands.add(host_net::route_command("replace", one, link.host_name));
  return commands.run(edge);
}

}  // namespace

status reconcile_edge(const overlay_router& router) {
  const auto& model = router.model;
  const auto edge = edge_of(router.data_dir, model.uplink->id);
  const auto link = uplink_of(router.data_dir, model.row);
  const auto alias = "uplink:" + std::to_string(model.uplink->id.value);
  const auto is_new = connect_to_edge(router, edge, link.host_name, alias);
  MUSTER_TRY(is_new);
  std::vector inside{link.router4, link.router6, net::prefix::of(resolver_address6(model.self))};
  for (const auto& own : {model.config.ipv4.outside_address, model.config.ipv6.outside_address})
    if (own) inside.push_back(net::prefix::of(*own));
  return instances::run_steps(
      {[&] { return set_uplink_end(edge, link.host_name, {link.host4, link.host6}, {}); },
       [&] { return set_uplink_end(router.space, "out0", inside, alias); },
       [&] { return reconcile_edge_routes(model, edge, link); },
       [&] { return *is_new ? remove_unused_edges(router.data_dir) : ok(); }});
}

status remove_unused_edges(const std::string& data_dir) {
  const auto alone = lock_edges(data_dir);
  MUSTER_TRY(alone);
  for (const auto& name : host::names_in(data_dir + paths::uplink_edges)) {
    const host_net::netns edge(data_dir + paths::uplink_edges + "/" + name);
    if (edge.exists()) {
      const auto links = host_net::links(edge);
      MUSTER_TRY(links);
      if (std::ranges::any_of(*links, [](const auto& one) { return one.name.starts_with("muo"); }))
        continue;
      MUSTER_TRY(delete_port(edge));
      edge.remove();
    }
    ::unlink(edge.file().c_str());
  }
  ::rmdir((data_dir + paths::uplink_edges).c_str());  // fails while an edge remains
  return ok();
}

}  // namespace muster::networks

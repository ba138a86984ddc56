#include "actors/networks/rules/router_routes.hpp"

namespace muster::networks {

namespace {

using host_net::route;

/// Metric of the "unreachable" route for the network's subnet, which ranks after any route to a
/// NIC. That route keeps packets for unassigned addresses from leaving by the uplink.
constexpr unsigned subnet_metric = 4000;
constexpr unsigned nic_route_metric = 4001;

net::prefix default_route(int family) { return {net::address{family}, 0}; }

route unreachable(const net::prefix& destination, unsigned metric) {
  return {.destination = destination,
          .is_unreachable = true,
          .metric = metric,
          .protocol = route_protocol};
}

route through_member(const net::prefix& destination, member_id member,
                     unsigned table = host_net::main_table) {
  return {.destination = destination,
          .next_hop = next_hop_id(member, destination.host.family),
          .table = table,
          .protocol = route_protocol};
}

/// Returns the member through which outside traffic of the family leaves; unset if it cannot leave.
member_id exit_member(const network_model& model, int family) {
  if (model.uplink)
    return model.config.family(family).outside_address ? model.uplink->gateway : member_id{};
  return family == 4 || model.config.ipv6.gateway ? model.self : member_id{};
}

/// Returns the key that identifies a route: the kernel keeps one route for each key.
auto route_key(const route& one) { return std::tuple(one.table, one.destination, one.metric); }

}  // namespace

std::vector<const state::member_host*> tunnel_peers(const network_model& model) {
  std::vector<const state::member_host*> peers;
  for (const auto& host : model.hosts)
    if (host.id != model.self && !host.is_witness && host.tunnel_address && host.port != 0)
      peers.push_back(&host);
  return peers;
}

std::vector<route> router_routes(const network_model& model, const uplink& link,
                                 const router_links& indexes, bool has_ipv6) {
  std::vector<route> all;
  for (const auto& subnet : model.config.subnets())
    all.push_back(unreachable(subnet, subnet_metric));
  for (const int family : {4, 6})
    if (indexes.uplink != 0 && exit_member(model, family) == model.self)
      all.push_back({.destination = default_route(family),
                     .gateway = link.host(family).host,
                     .link_index = indexes.uplink,
                     .protocol = route_protocol});
  std::set<member_id> reachable;
  for (const auto* peer :
       indexes.tunnel != 0 ? tunnel_peers(model) : decltype(tunnel_peers(model)){}) {
    reachable.insert(peer->id);
    if (model.uplink)
      all.push_back(through_member(net::prefix::of(resolver_address6(peer->id)), peer->id));
    for (const int family : {4, 6})
      if (exit_member(model, family) == peer->id)
        all.push_back(through_member(default_route(family), peer->id));
    all.push_back(through_member(net::prefix::of(hop_address(peer->id, 4)), peer->id));
    for (const int family : {4, 6})
      all.push_back(through_member(default_route(family), peer->id, return_table(peer->id)));
  }
  for (const auto& port : model.ports) {
    for (const auto& subnet : port.routes) all.push_back(unreachable(subnet, nic_route_metric));
    if (!reachable.contains(port.owner)) continue;
    for (const auto& address : port.addresses)
      all.push_back(through_member(net::prefix::of(address), port.owner));
    if (port.derived_address)
      all.push_back(through_member(net::prefix::of(*port.derived_address), port.owner));
    for (const auto& subnet : port.routes) all.push_back(through_member(subnet, port.owner));
  }
  std::set<decltype(route_key(route{}))> keys;
  std::vector<route> distinct;
  for (const auto& one : all)
    if ((has_ipv6 || one.destination.host.is_v4()) && keys.insert(route_key(one)).second)
      distinct.push_back(one);
  return distinct;
}

route_changes compare_routes(const std::vector<route>& actual, const std::vector<route>& wanted,
                             const std::set<route>& applied,
                             const std::function<bool(const route&)>& is_of_nic) {
  std::map<decltype(route_key(route{})), const route*> unmatched;
  for (const auto& one : actual)
    if (one.protocol != host_net::kernel_protocol) unmatched[route_key(one)] = &one;
  route_changes changes;
  for (const auto& one : wanted) {
    const auto at = unmatched.find(route_key(one));
    const route* there = at == unmatched.end() ? nullptr : at->second;
    if (there) unmatched.erase(at);
    if (!there || (*there != one && !(is_of_nic(*there) && applied.contains(one))))
      changes.to_replace.push_back(one);
  }
  for (const auto& [key, one] : unmatched)
    if (!is_of_nic(*one)) changes.to_delete.push_back(*one);
  return changes;
}

}  // namespace muster::networks

#include "actors/networks/drivers/overlay_router.hpp"
#include "storage/data_layout.hpp"
#include "storage/threads/resource_lock.hpp"

/// On each member, a veth pair connects the routers of two peered networks. A connection changes
/// networks on the member where it begins, and then uses the tunnel of the destination's network.
namespace muster::networks {

namespace {

/// Both ends have this address and no ARP, so the pair needs no IP addresses.
constexpr const char* peer_link_hwaddr = "02:00:00:02:00:00";
constexpr const char* peer_link_mtu = "16384";
/// The routes of the network's own NICs take precedence.
constexpr unsigned peer_route_metric = 4002;

std::string link_to_peer(object_id peer) { return "p" + std::to_string(peer.value); }

/// Creates and deletes the veth pairs. Each network brings only its own end up, after its firewall
/// rules know the peer. An end that is down may stem from a newer cluster state, and is left to the
/// peer.
status set_peer_links(const overlay_router& router) {
  const storage::resource_lock alone(storage::lock_kind::peer_links, router.data_dir,
                                     storage::program_lock_timeout);
  MUSTER_TRY(alone);
  const auto links = host_net::links(router.space);
  MUSTER_TRY(links);
  host_net::batch commands;
  std::set<std::string> wanted;
  for (const auto& peer : router.model.peers) {
    const auto& name = *wanted.insert(link_to_peer(peer.id)).first;
    const auto* own = host_net::find_link(*links, name);
    const host_net::netns other(instances::router_of(router.data_dir, peer.local_name));
    if (own ? own->is_up : !other.exists()) continue;
    if (!own)
      MUSTER_TRY(
          host_net::add_link(router.space, name,
                             {"type", "veth", "peer", "name",
                              link_to_peer(router.model.row.head.id), "netns", other.file()}));
    commands.add({"link", "set", "dev", name, "address", peer_link_hwaddr, "mtu", peer_link_mtu,
                  "arp", "off", "up"});
  }
  for (const auto& one : *links)
    if (one.name.starts_with('p') && one.is_up && !wanted.contains(one.name))
      commands.add({"link", "del", "dev", one.name});
  return commands.run(router.space);
}

}  // namespace

status reconcile_peers(const overlay_router& router) {
  if (auto linked = set_peer_links(router); !linked || router.model.peers.empty()) return linked;
  const auto actual = host_net::routes(router.space);
  MUSTER_TRY(actual);
  host_net::batch commands;
  for (const auto& peer : router.model.peers) {
    const auto name = link_to_peer(peer.id);
    const auto link = host_net::link_named(router.space, name);
    MUSTER_TRY(link);
    if (!*link || !(*link)->is_up) continue;  // the peer's router was not there yet
    std::set<host_net::route> missing;
    for (const auto& destination : peer.routes)
      if (destination.host.is_v4() || host_net::has_ipv6())
        missing.insert({.destination = destination,
                        .link_index = (*link)->index,
                        .metric = peer_route_metric,
                        .protocol = route_protocol});
    for (const auto& one : *actual)
      if (one.link_index == (*link)->index && one.protocol == route_protocol &&
          missing.erase(one) == 0)
        commands.add(host_net::route_command("del", one, name));
    for (const auto& one : missing) commands.add(host_net::route_command("replace", one, name));
  }
  return commands.run(router.space);
}

}  // namespace muster::networks

#include "actors/networks/mesh_follower.hpp"

#include "actors/instances/devices/ends/link_commands.hpp"
#include "actors/instances/devices/reservations.hpp"
#include "actors/keeper/networks/ovn.hpp"
#include "actors/networks/encryption/wireguard_text.hpp"
#include "actors/networks/firewall.hpp"
#include "actors/networks/mesh_cards.hpp"
#include "actors/state/networks/acls.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/basic/wall_clock.hpp"
#include "schemas/network_kinds.hpp"
#include "schemas/network_places.hpp"
#include "schemas/projects.hpp"
#include "storage/identity.hpp"

#include <algorithm>
#include <csignal>
#include <sys/stat.h>
#include <unistd.h>

namespace muster::networks {

namespace {

constexpr const char* alone = "alone";    ///< instead of a tunnel
constexpr unsigned generations = 65'533;  ///< 0 and 65535 say something else

/// 0: the keeper has not made it yet.
std::uint64_t inode_of(const std::string& router) {
  struct stat about {};
  return instances::is_network(router) && ::stat(router.c_str(), &about) == 0 ? about.st_ino : 0;
}

std::vector<mesh_peer> all_peers(const state_view& s) {
  std::vector<mesh_peer> all;
  for (const auto& m : s.all<member>())
    if (const auto peer = peer_of(m)) all.push_back(*peer);
  return all;
}

}  // namespace

/// What an earlier run of this server has allowed is judged anew.
mesh_follower::mesh_follower(std::string data_dir, std::function<void()> on_news)
    : data_dir_(std::move(data_dir)),
      generation_(static_cast<unsigned>(wall_ms() / 1000 % generations)),
      chassis_(data_dir_),
      wireguard_(data_dir_),
      health_(health_file(data_dir_), std::move(on_news)) {}

std::map<row_key, std::string> mesh_follower::follow(const acting_member& me) {
  std::map<row_key, std::string> failed;
  std::map<row_key, told> now;
  const auto members = all_peers(*me.view);
  const auto is_own = [&](const std::string& address) {
    return std::any_of(members.begin(), members.end(),
                       [&](const mesh_peer& p) { return p.address == address; });
  };
  std::string doors;
  std::set<std::string> shared;
  std::set<row_key> with_shared;
  unanswered_.clear();
  std::map<std::string, std::vector<backend_check>> checks;
  tunnel_probes probes;
  const auto all = me.view->all<network>();
  for (const auto& n : all) {
    if (!kind_of_network(n.type).is_cluster_wide || n.across.is_pending) continue;
    const auto key = key_of(n);
    const auto entered_by = instances::router_of(data_dir_, place_name(n));
    const auto router = inode_of(entered_by);
    if (router == 0) continue;
    auto& last = now[key] = std::move(told_[key]);
    if (last.router != router) (last = told{}).router = router;
    if (std::exchange(last.seen, me.view->applied()) != me.view->applied())
      last.cards = cards_on(*me.view, n);
    auto looked_at = checks_of(*me.view, n);
    const subject one{me,
                      n,
                      last.cards,
                      members,
                      doors_of(*me.view, n, health_.left_out(entered_by, looked_at)),
                      entered_by};
    // Tunnels of all networks take the same two ways.
    probes.try_emplace(
        is_encrypted(n),
        tunnel_probe{entered_by, units::number(value_in(n.config, "bridge.mtu")).value_or(1280)});
    // By IPv6 all routers have one address, and answers would end at another member's.
    std::erase_if(looked_at, [&](const backend_check& c) {
      return c.address.find(':') != std::string::npos &&
             std::none_of(one.cards.begin(), one.cards.end(), [&](const mesh_card& card) {
               return card.ipv6 == c.address && card.owner == me.self;
             });
    });
    if (!looked_at.empty()) checks[one.router] = std::move(looked_at);
    if (auto done = follow_one(one, last); !done) failed[key] = done.error().detail;
    doors += host_doors_text(one.doors, is_own);
    for (const auto& d : one.doors) {
      if (is_own(d.listen)) continue;
      with_shared.insert(key);
      shared.insert(d.listen);
    }
  }
  told_ = std::move(now);
  health_.watch(checks);
  watch_.look(probes, members, me.self);
  if (std::none_of(all.begin(), all.end(), is_encrypted)) wireguard_.close();
  if (told_.empty()) {
    if (!host_doors::is_open(data_dir_)) return failed;
    host_.close(data_dir_);
    (void)chassis_.follow(me, {}).ok();
    return failed;
  }
  if (auto open = host_.open(data_dir_, me, doors); !open)
    failed[told_.begin()->first] = open.error().detail;
  if (auto answered = chassis_.follow(me, shared); !answered)
    for (const auto& key : with_shared) unanswered_[key] = answered.error().detail;
  return failed;
}

status mesh_follower::follow_one(const subject& n, told& last) {
  auto ready = follow_rules(n, last);  // before anybody comes
  if (ready) ready = follow_ranges(n, last);
  if (!ready) {
    if (is_encrypted(n.of)) drop_tunnel(n, last, "encrypted");
    return ready;
  }
  auto reached = follow_others(n, last);  // who is here has names without them, too
  if (auto done = follow_names(n, last); !done) return done;
  if (auto done = follow_doors(n, last); !done) return done;
  return reached;
}

status mesh_follower::follow_others(const subject& n, told& last) {
  const auto here = std::find_if(n.peers.begin(), n.peers.end(),
                                 [&](const mesh_peer& p) { return p.id == n.me.self; });
  if (here == n.peers.end() || n.peers.size() == 1) {
    if (last.tunnel == alone) return ok();
    drop_tunnel(n, last, alone);  // who was removed comes in no more
    wireguard_.close();
    last.tunnel = alone;
    return ok();
  }
  auto opened = is_encrypted(n.of) ? wireguard_.open(n.me, n.peers, *here) : ok();
  auto made = follow_tunnel(n, *here, last);  // in any case: a plain one must not stay
  if (!opened) return opened;
  if (!made) return made;
  if (auto done = follow_peers(n, last); !done) return done;
  return follow_ways(n, last);
}

void mesh_follower::drop_tunnel(const subject& n, told& last, const std::string& kept) {
  const auto shown = instances::say_in(n.router, {"ip", "link", "show", "dev", "tun0"});
  if (!shown || shown->find("alias " + kept) != std::string::npos) return;
  (void)instances::run_in(n.router, {"ip", "link", "del", "dev", "tun0"}).ok();
  last.tunnel.clear();
}

/// What is for a container never leaves by the way out, also while no route leads to it.
status mesh_follower::follow_ranges(const subject& n, told& last) const {
  constexpr const char* protocol = "190";
  const auto route = [&](const char* verb, const std::string& range) {
    return std::string("route ") + verb + " unreachable " + range + " metric 4001 proto " +
           protocol + "\n";
  };
  std::set<std::string> wanted;
  for (const auto& card : n.cards) wanted.insert(card.routes.begin(), card.routes.end());
  if (wanted == last.ranges) return ok();
  if (!last.ranges)  // an earlier run of this server may have left some
    for (const char* family : {"-4", "-6"})
      (void)instances::run_in(n.router, {"ip", family, "route", "flush", "proto", protocol}).ok();
  std::string gone;
  for (const auto& range : last.ranges.value_or(wanted))
    if (!wanted.contains(range)) gone += route("del", range);
  (void)batch({"ip"}, n.router, gone).ok();
  std::string fresh;
  for (const auto& range : wanted) fresh += route("replace", range);
  auto led = batch({"ip"}, n.router, fresh);
  if (led) last.ranges = std::move(wanted);
  return led;
}

status mesh_follower::batch(const std::vector<std::string>& program, const std::string& router,
                            const std::string& lines) const {
  if (lines.empty()) return ok();
  const auto file = data_dir_ + "/networks/.batch";
  if (auto written = storage::write_passing_file(file, lines); !written) return written;
  auto words = program;
  words.insert(words.end(), {"-force", "-batch", file});
  auto done = router.empty() ? instances::run(words) : instances::run_in(router, words);
  ::unlink(file.c_str());
  return done;
}

/// It is made where its packets travel, for the router: among the server's own interfaces, or
/// beside WireGuard's.
status mesh_follower::follow_tunnel(const subject& n, mesh_peer here, told& last) const {
  const bool is_within = is_encrypted(n.of);
  if (is_within) here = within_wireguard(here);
  const std::string kind = is_within ? "encrypted" : "plain";
  const auto mtu = value_in(n.of.config, "bridge.mtu");
  const auto port = std::to_string(here.port);
  const auto tunnel = here.address + " " + port + " " + mtu + " " + kind;
  if (tunnel == last.tunnel) return ok();
  last.tunnel.clear();
  const auto shown = instances::say_in(n.router, {"ip", "-d", "link", "show", "dev", "tun0"});
  const auto has = [&](const std::string& part) {
    return shown && shown->find(part) != std::string::npos;
  };
  if (!has("local " + here.address + " ") || !has("dstport " + port + " ") ||
      !has("alias " + kind)) {
    (void)instances::run_in(n.router, {"ip", "link", "del", "dev", "tun0"}).ok();
    const auto number = std::to_string(n.of.head.id.value & 0xffffff);
    const instances::command_words make{"ip",     "link",       "add",
                                        "dev",    "tun0",       "netns",
                                        n.router, "address",    tunnel_mac(n.me.self),
                                        "type",   "vxlan",      "id",
                                        number,   "dstport",    port,
                                        "local",  here.address, "nolearning"};
    if (auto made = is_within ? instances::run_in(wireguard_.space(), make) : instances::run(make);
        !made)
      return made;
    last.peers.clear();
    last.ways.clear();
  }
  (void)instances::run_in(
      n.router, {"ip", "addr", "replace", hop_address(n.me.self, true) + "/32", "dev", "lo"})
      .ok();
  auto up = instances::run_in(
      n.router, {"ip", "link", "set", "dev", "tun0", "mtu", mtu, "alias", kind, "up"});
  if (up) last.tunnel = tunnel;
  return up;
}

status mesh_follower::follow_peers(const subject& n, told& last) const {
  if (n.peers == last.peers) return ok();
  std::string hops;
  std::string ends;
  std::string back[2];
  for (const auto& p : n.peers) {
    if (p.id == n.me.self) continue;
    hops += hops_to(p);
    ends += end_of(is_encrypted(n.of) ? within_wireguard(p) : p);
    back[0] += ways_back_to(p, true);
    back[1] += ways_back_to(p, false);
  }
  if (auto led = batch({"bridge"}, n.router, ends); !led) return led;
  if (auto led = batch({"ip"}, n.router, hops); !led) return led;
  (void)batch({"ip", "-4"}, n.router, back[0]).ok();
  (void)batch({"ip", "-6"}, n.router, back[1]).ok();
  last.peers = n.peers;
  return ok();
}

status mesh_follower::follow_ways(const subject& n, told& last) const {
  if (last.ways.empty())  // an earlier run of this server may have left some
    for (const char* family : {"-4", "-6"})
      if (const auto shown =
              instances::say_in(n.router, {"ip", family, "route", "show", "proto", "186"}))
        last.ways.merge(ways_in(*shown));
  auto wanted = ways_to(n.cards, n.me.self);
  const auto changes = changed_ways(last.ways, wanted);
  (void)batch({"ip"}, n.router, changes.gone).ok();
  if (auto led = batch({"ip"}, n.router, changes.fresh); !led) return led;
  last.ways = std::move(wanted);
  return ok();
}

status mesh_follower::follow_names(const subject& n, told& last) const {
  auto names = names_of(n.cards, n.of);
  if (names == last.names) return ok();
  const auto file = data_dir_ + "/networks/" + place_name(n.of) + "/names";
  if (auto written = storage::write_passing_file(file, names); !written) return written;
  ::chmod(file.c_str(), 0644);
  if (const auto server = instances::dhcp_server_of(data_dir_, place_name(n.of)); server != 0)
    ::kill(server, SIGHUP);
  last.names = std::move(names);
  return ok();
}

/// To the server, what comes from outside is for an address in the router.
status mesh_follower::follow_doors(const subject& n, told& last) const {
  const auto way = keeper::way_out_of(data_dir_, n.of.head.id.value);
  std::string routes;
  for (const auto& d : n.doors) {
    const bool is_v4 = d.inner.find(':') == std::string::npos;
    routes += "route replace " + d.inner + (is_v4 ? "/32" : "/128") + " via " +
              (is_v4 ? way.there4 : way.there6) + " dev " + way.name + "\n";
  }
  if (routes == last.doors) return ok();
  auto led = batch({"ip"}, {}, routes);
  if (led) last.doors = std::move(routes);
  return led;
}

status mesh_follower::follow_rules(const subject& n, told& last) {
  const auto home = state::home_of_acls(*n.me.view, n.of);
  std::vector<member_id> others;
  for (const auto& p : n.peers)
    if (p.id != n.me.self) others.push_back(p.id);
  const mesh_view all{n.of, n.cards, n.me.view->all<network_acl>(home),
                      n.me.view->all<address_set>(home), door_chains(n.doors, n.of, others)};
  auto rules = mesh_rules(all, generations + 1);
  if (rules == last.rules) return ok();
  generation_ = generation_ % generations + 1;
  auto loaded = load_rules(data_dir_, mesh_rules(all, generation_), n.router);
  if (loaded) last.rules = std::move(rules);
  return loaded;
}

}  // namespace muster::networks

#include "actors/networks/drivers/overlay_router.hpp"
#include "actors/networks/rules/dnsmasq_arguments.hpp"
#include "actors/state/networks/network_numbers.hpp"
#include "schemas/basic/quotes.hpp"

#include <algorithm>

namespace muster::networks {

namespace {

constexpr const char* encrypted_alias = "encrypted";

net::address tunnel_end_of(const network_model& model, const state::member_host& host) {
  return model.config.is_encrypted ? wireguard_address(host.id) : *host.tunnel_address;
}

status delete_tunnel(const overlay_router& router) {
  return host_net::delete_link(router.space, "tun0");
}

/// Creates or updates the VXLAN interface "tun0" and returns it. The interface is created from the
/// namespace `carrier`, where its UDP socket then stays.
result<host_net::link> set_tunnel_link(const overlay_router& router, const host_net::netns& carrier,
                                       const state::member_host& self) {
  const auto& model = router.model;
  const auto source = tunnel_end_of(model, self);
  const std::string kind = model.config.is_encrypted ? encrypted_alias : "plain";
  const auto id = model.row.head.id.value % state::tunnel_id_count;
  auto tunnel = host_net::link_named(router.space, "tun0");
  MUSTER_TRY(tunnel);
  if (const auto& has = *tunnel; !has || has->tunnel_source != source || has->tag != id ||
                                 has->tunnel_port != self.port || has->alias != kind) {
    MUSTER_TRY(has ? delete_tunnel(router) : ok());
    MUSTER_TRY(
        host_net::add_link(carrier, "tun0",
                           {"netns", router.space.file(), "address", tunnel_mac(self.id).text(),
                            "type", "vxlan", "id", std::to_string(id), "dstport",
                            std::to_string(self.port), "local", source.text(), "nolearning"}));
    tunnel = host_net::link_named(router.space, "tun0");
  }
  MUSTER_TRY(tunnel);
  if (!*tunnel) return fail(errc::refused, "The tunnel was deleted meanwhile");
  const auto mtu = model.config.mtu.value_or(default_overlay_mtu);
  if (!(*tunnel)->is_up || (*tunnel)->mtu != mtu || (*tunnel)->alias != kind)
    MUSTER_TRY(host_net::set_link(router.space, "tun0",
                                  {"mtu", std::to_string(mtu), "alias", kind, "up"}));
  return **tunnel;
}

/// Calls `remove` for each actual entry that is not wanted, then `add` for each missing one.
template <class Entry, class Remove, class Add>
status compare_entries(const result<std::vector<Entry>>& actual, std::set<Entry> wanted,
                       const Remove& remove, const Add& add) {
  MUSTER_TRY(actual);
  for (const auto& entry : *actual)
    if (wanted.erase(entry) == 0) remove(entry);
  std::for_each(wanted.begin(), wanted.end(), add);
  return ok();
}

/// Reconciles the router's forwarding entries, neighbours, next hops and policy rules for the other
/// members. Without a tunnel, all of them are removed.
class peer_entries {
public:
  peer_entries(const overlay_router& router, const std::optional<host_net::link>& tunnel)
      : router_(router), tunnel_(tunnel.value_or(host_net::link{})) {
    if (tunnel) peers_ = tunnel_peers(router.model);
    if (host_net::has_ipv6()) families_.push_back(6);
  }

  status reconcile() {
    for (const auto step :
         {&peer_entries::endpoints, &peer_entries::neighbours, &peer_entries::next_hops,
          &peer_entries::return_rules, &peer_entries::own_address})
      MUSTER_TRY((this->*step)());
    return ok();
  }

private:
  [[nodiscard]] status endpoints() const {
    std::set<host_net::tunnel_endpoint> wanted;
    for (const auto* peer : peers_)
      wanted.insert({{tunnel_.index, tunnel_end_of(router_.model, *peer), tunnel_mac(peer->id)},
                     peer->port == tunnel_.tunnel_port ? 0 : peer->port});
    auto commands = host_net::batch::for_bridges();
    const auto command = [&](const char* action) {
      return [&, action](const host_net::tunnel_endpoint& one) {
        commands.add({"fdb", action, one.remote.hwaddr.text(), "dev", "tun0", "dst",
                      one.remote.address.text(), "port",
                      std::to_string(one.port == 0 ? tunnel_.tunnel_port : one.port), "self",
                      "permanent"});
      };
    };
    auto read = compare_entries(host_net::tunnel_endpoints(router_.space), wanted, command("del"),
                                command("replace"));
    return read ? commands.run(router_.space) : read;
  }

  [[nodiscard]] status neighbours() const {
    std::set<host_net::neighbour> wanted;
    for (const auto* peer : peers_)
      for (const int family : families_)
        wanted.insert({tunnel_.index, hop_address(peer->id, family), tunnel_mac(peer->id)});
    host_net::batch commands;
    const auto command = [&](const char* action) {
      return [&, action](const host_net::neighbour& one) {
        if (one.link_index == tunnel_.index)  // entries on other interfaces belong to NICs
          commands.add({"neigh", action, one.address.text(), "lladdr", one.hwaddr.text(), "dev",
                        "tun0", "nud", "permanent"});
      };
    };
    auto read = compare_entries(host_net::permanent_neighbours(router_.space), wanted,
                                command("del"), command("replace"));
    return read ? commands.run(router_.space) : read;
  }

  [[nodiscard]] status next_hops() const {
    std::set<host_net::next_hop> wanted;
    for (const auto* peer : peers_)
      for (const int family : families_)
        wanted.insert({next_hop_id(peer->id, family), hop_address(peer->id, family)});
    host_net::batch commands;
    auto read = compare_entries(
        host_net::next_hops(router_.space), wanted,
        [&](const host_net::next_hop& one) {
          commands.add({"nexthop", "del", "id", std::to_string(one.id)});
        },
        [&](const host_net::next_hop& one) {
          commands.add({"nexthop", "replace", "id", std::to_string(one.id), "via",
                        one.gateway.text(), "dev", "tun0", "onlink"});
        });
    return read ? commands.run(router_.space) : read;
  }

  /// Reconciles the policy rules that route replies back through the member by which a connection
  /// came. A packet mark selects that member's routing table. The first rule sends unmarked packets
  /// to the main table, so that they skip the per-member rules.
  [[nodiscard]] status return_rules() const {
    constexpr unsigned first_priority = 100;
    std::set<host_net::mark_rule> wanted;
    for (const auto* peer : peers_)
      for (const int family : families_) {
        wanted.insert({family, first_priority, 0, return_mark_mask, host_net::main_table});
        wanted.insert({family, return_table(peer->id), return_mark(peer->id), return_mark_mask,
                       return_table(peer->id)});
      }
    auto v4 = host_net::batch::for_family(4);
    auto v6 = host_net::batch::for_family(6);
    const auto command = [&](const char* action) {
      return [&, action](const host_net::mark_rule& one) {
        (one.family == 4 ? v4 : v6)
            .add({"rule", action, "pref", std::to_string(one.priority), "fwmark",
                  std::to_string(one.mark) + "/" + std::to_string(one.mask), "lookup",
                  std::to_string(one.table)});
      };
    };
    MUSTER_TRY(compare_entries(host_net::mark_rules(router_.space), wanted, command("del"),
                               command("add")));
    MUSTER_TRY(v4.run(router_.space));
    return v6.run(router_.space);
  }

  [[nodiscard]] status own_address() const {
    const auto loopback = host_net::link_named(router_.space, "lo");
    const auto addresses = host_net::addresses(router_.space);
    if (!loopback || !addresses) return loopback ? addresses.error() : loopback.error();
    std::vector<net::prefix> wanted;
    if (!peers_.empty()) wanted.push_back(net::prefix::of(hop_address(router_.model.self, 4)));
    host_net::batch commands;
    set_addresses(commands, *addresses, loopback->value_or(host_net::link{}), wanted);
    return commands.run(router_.space);
  }

  const overlay_router& router_;
  host_net::link tunnel_;
  std::vector<const state::member_host*> peers_;
  std::vector<int> families_{4};
};

/// Fails if a member has no tunnel address. Each member resolves its own host name and reports the
/// address, so an address is normally missing only while its member is offline.
status check_all_have_addresses(const network_model& model) {
  for (const auto& host : model.hosts)
    if (!host.tunnel_address && !host.is_witness && model.hosts.size() > 1)
      return fail(
          errc::refused,
          "Cannot create a tunnel to member " + in_quotes(host.name) +
              ": its address is a host name that it has not resolved to one of its own IP "
              "addresses. Check the name on that member, and that all members are upgraded");
  return ok();
}

}  // namespace

status reconcile_tunnel(const overlay_router& router, const host_net::netns& carrier) {
  const auto& hosts = router.model.hosts;
  const auto self = std::find_if(hosts.begin(), hosts.end(),
                                 [&](const auto& host) { return host.id == router.model.self; });
  std::optional<host_net::link> tunnel;
  if (self != hosts.end() && self->tunnel_address && !tunnel_peers(router.model).empty()) {
    auto made = set_tunnel_link(router, carrier, *self);
    MUSTER_TRY(made);
    tunnel = *std::move(made);
  } else {
    const auto left = host_net::link_named(router.space, "tun0");
    MUSTER_TRY(left);
    if (auto gone = *left ? delete_tunnel(router) : ok(); !gone) return gone;
  }
  auto done = peer_entries(router, tunnel).reconcile();
  return done ? check_all_have_addresses(router.model) : done;
}

status remove_plain_tunnel(const overlay_router& router) {
  const auto tunnel = host_net::link_named(router.space, "tun0");
  MUSTER_TRY(tunnel);
  return *tunnel && (*tunnel)->alias != encrypted_alias ? delete_tunnel(router) : ok();
}

}  // namespace muster::networks

#include "actors/state/networks/peers.hpp"

#include "actors/state/networks/acls.hpp"
#include "actors/state/networks/host_conflicts.hpp"
#include "actors/state/networks/uplinks.hpp"
#include "actors/state/restrictions/principal.hpp"
#include "actors/state/restrictions/restrictions.hpp"
#include "schemas/basic/quotes.hpp"
#include "schemas/basic/text_rules.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/expanded.hpp"
#include "schemas/features.hpp"
#include "schemas/net/network_config.hpp"
#include "schemas/network_kinds.hpp"
#include "schemas/projects.hpp"

namespace muster::state {

namespace {

std::vector<network_peer> peers_in(const state_view& s, object_id network) {
  return s.all<network_peer>(project_id{network.value});
}

std::optional<network> target_of(const state_view& s, const network_peer& peer) {
  if (peer.target.id) return s.row<network>(peer.target.project, peer.target.id);
  const auto in = s.find(table::project, {}, peer.target_project);
  // Shared networks are found only in the default project, so that a tenant cannot probe for the
  // names of projects.
  auto found = in ? find_network(s, {in->value}, peer.target_network) : std::nullopt;
  return found && (found->head.project || peer.target_project == default_project) ? found
                                                                                  : std::nullopt;
}

/// Returns the peer of the network `of` that leads to the network `to`.
std::optional<network_peer> peer_towards(const state_view& s, object_id of, object_id to) {
  for (const auto& peer : peers_in(s, of))
    if (peer.target.id ? peer.target.id == to
                       : target_of(s, peer).value_or(network{}).head.id == to)
      return peer;
  return std::nullopt;
}

/// Returns whether a route to the subnet would divert traffic that `on` sends to the outside.
bool diverts_outside_traffic(const state_view& s, const network& on, const net::prefix& subnet) {
  const auto addresses = subnet.addresses();
  const bool is_private = std::ranges::any_of(
      std::array{"10.0.0.0/8", "172.16.0.0/12", "192.168.0.0/16", "fc00::/7"},
      [&](const char* text) { return net::range::parse(text)->contains(addresses); });
  if (!is_private || !route_conflict(member_hosts(s), subnet).empty()) return true;
  for (const auto& config : {on.config, uplink_network_of(s, on).value_or(network{}).config})
    for (const char* key : {"dns.nameservers", "ipv4.address", "ipv6.address", "ipv4.gateway",
                            "ipv6.gateway", "ipv4.routes", "ipv6.routes"})
      for (const auto& item : units::words(value_in(config, key)))
        if (const auto used = net::range::parse(item); used && used->overlaps(addresses))
          return true;
  return false;
}

bool checks_managed_addresses(const state_view& s) {
  return supports(s, feature::peer_address_checks);
}

/// Returns whether another network, or a NIC of another project, is reached at addresses within a
/// subnet of `of`. The members' host reports leave out these addresses.
bool has_managed_addresses(const state_view& s, const network& of, const net::prefix& subnet) {
  if (!checks_managed_addresses(s)) return false;
  const auto overlaps = [&](const net::range& one) { return one.overlaps(subnet.addresses()); };
  for (const auto& other : s.all<network>())
    if (other.head.id != of.head.id && std::ranges::any_of(outside_ranges_of(s, other), overlaps))
      return true;
  for (const auto& user : s.all<instance>()) {
    if (user.head.project == of.head.project) continue;
    const auto devices = expand(s, user).devices;
    for (const auto& [name, device] : devices)
      if (std::ranges::any_of(outside_ranges_of(s, user, device), overlaps)) return true;
  }
  return false;
}

bool is_of_restricted_project(const state_view& s, const network& row) {
  return is_restricted(s.row<project>({}, {row.head.project.value}).value_or(project{}));
}

/// Returns the subnets that the owner of a network has chosen freely: those not routed outside.
std::vector<net::prefix> ungranted_subnets(const state_view& s, const network& row) {
  const auto granted =
      uplink_network_of(s, row) ? external_prefixes(s, row) : net::host_routes_of(row);
  auto all = net::parse_network_config(row.config).subnets();
  std::erase_if(all, [&](const net::prefix& one) { return std::ranges::count(granted, one) != 0; });
  return all;
}

/// A tenant chooses a subnet freely unless the subnet is routed outside, and must not capture the
/// traffic of another project with it.
status check_subnets_of_tenant(const state_view& s, const network& on, const network& added) {
  if (on.head.project == added.head.project || !is_of_restricted_project(s, added)) return ok();
  for (const auto& own : ungranted_subnets(s, added))
    if (diverts_outside_traffic(s, on, own) || has_managed_addresses(s, added, own))
      return fail(errc::bad_request, "The subnet " + own.text() + " of network " +
                                         in_quotes(added.name) +
                                         " would divert the outside traffic of its peer: choose a "
                                         "private subnet that is not used outside");
  return ok();
}

/// Checks that the router of `on` could tell `added` from its own network and from its other peers.
status check_distinct_subnets(const state_view& s, const network& on, const network& added) {
  auto reached = peered_networks(s, on);
  reached.push_back(on);
  for (const auto& other : reached)
    for (const auto& theirs : net::parse_network_config(other.config).subnets())
      for (const auto& own : net::parse_network_config(added.config).subnets())
        if (other.head.id != added.head.id && own.addresses().overlaps(theirs.addresses()))
          return fail(errc::bad_request,
                      "The subnet " + own.text() + " of network " + in_quotes(added.name) +
                          " overlaps with network " + in_quotes(on.name) +
                          " or one of its peers: peered networks need different subnets");
  return check_subnets_of_tenant(s, on, added);
}

status check_peer_name(std::string_view name) {
  if (is_valid_instance_name(name) && name != "internal" && name != "external") return ok();
  return fail(
      errc::bad_request,
      "Invalid peer name " + in_quotes(name) +
          R"(: use up to 63 letters, digits and hyphens, but not "internal" or "external")");
}

status check_peer_config(const state_view&, const object&, const object& next) {
  const auto& config = std::get<network_peer>(next).config;
  for (const auto& [key, value] : config)
    if (!key.starts_with("user."))
      return fail(errc::bad_request, "Invalid option " + in_quotes(key));
  return ok();
}

/// Checks a new peer. Until the target network has consented, the result does not reveal whether
/// that network exists.
status check_new_peer(const state_view& s, const object& row) {
  constexpr std::size_t target_name_max = 255;
  const auto& peer = std::get<network_peer>(row);
  const auto own = *s.row<network>(peer.home, {peer.head.project.value});
  const auto refused = [&](const std::string& why) {
    return fail(errc::bad_request, "Cannot create peer " + in_quotes(peer.name) + " of network " +
                                       in_quotes(own.name) + ": " + why);
  };
  if (!kind_of_network(own.type).is_cluster_wide)
    return refused("only networks of type ovn support peering");
  if (!is_valid_name(peer.target_network) || peer.target_project.size() > target_name_max ||
      !text_rules::is_line(peer.target_project))
    return refused("target_network or target_project is not a valid name");
  MUSTER_TRY(check_peer_config(s, row, row));
  const auto others = peers_in(s, own.head.id);
  if (others.size() >= network_peers_max)
    return refused("the network has reached the limit of " + std::to_string(network_peers_max) +
                   " peers");
  const auto target = target_of(s, peer);
  if (target && target->head.id == own.head.id) return refused("a network cannot be its own peer");
  const auto has_same_names = [&](const network_peer& other) {
    return other.target_project == peer.target_project &&
           other.target_network == peer.target_network;
  };
  if (std::ranges::any_of(others, has_same_names) ||
      (target && peer_towards(s, own.head.id, target->head.id)))
    return refused("a peer for that target network already exists");
  if (!target || !peer_towards(s, target->head.id, own.head.id)) return ok();
  auto distinct = check_distinct_subnets(s, own, *target);
  return distinct ? check_distinct_subnets(s, *target, own) : distinct;
}

status check_peer_is_unused(const state_view& s, const object& row) {
  const auto users = users_of_peer(s, std::get<network_peer>(row));
  if (users.empty()) return ok();
  return fail(errc::bad_request, "Cannot delete peer " + in_quotes(name_of(row)) +
                                     ": remove it from the rules of network ACL " +
                                     in_quotes(users.front().name) + " first");
}

void keep_peer_target(const object& old, object& next) {
  auto kept = std::get<network_peer>(old);
  kept.description = std::get<network_peer>(next).description;
  kept.config = std::get<network_peer>(next).config;
  next = std::move(kept);
}

}  // namespace

table_rules peer_rules() {
  return {.noun = "network-peer",
          .collection = "peers",
          .may_create = check_new_peer,
          .may_erase = check_peer_is_unused,
          .check_name = check_peer_name,
          .may_replace = check_peer_config,
          .keep = keep_peer_target};
}

std::optional<network> peered_network(const state_view& s, const network_peer& peer) {
  const auto consents = [&](const network_peer& other) {
    return other.target.id.value == peer.head.project.value;
  };
  return peer.target.id && std::ranges::any_of(peers_in(s, peer.target.id), consents)
             ? target_of(s, peer)
             : std::nullopt;
}

std::vector<network> peered_networks(const state_view& s, const network& of) {
  std::vector<network> all;
  for (const auto& peer : peers_in(s, of.head.id))
    if (auto other = peered_network(s, peer)) all.push_back(*std::move(other));
  return all;
}

std::optional<network_peer> peer_of_subject(const state_view& s, project_id of,
                                            const std::string& subject) {
  const auto slash = subject.find('/');
  if (!subject.starts_with('@') || slash == std::string::npos) return std::nullopt;
  const auto on = find_network(s, of, subject.substr(1, slash - 1));
  if (!on || home_of_acls(s, *on) != of) return std::nullopt;
  return s.by_name<network_peer>({on->head.id.value}, subject.substr(slash + 1));
}

std::vector<network_acl> users_of_peer(const state_view& s, const network_peer& peer) {
  const auto on = s.row<network>(peer.home, {peer.head.project.value}).value_or(network{});
  const auto names_peer = [subject = "@" + on.name + "/" + peer.name](const acl_rule& rule) {
    return std::ranges::count(units::words(rule.source + "," + rule.destination), subject) != 0;
  };
  auto all = s.all<network_acl>(home_of_acls(s, on));
  std::erase_if(all, [&](const network_acl& acl) {
    return std::ranges::none_of(acl.ingress, names_peer) &&
           std::ranges::none_of(acl.egress, names_peer);
  });
  return all;
}

void resolve_peer_targets(transaction& tx, network_peer& added) {
  const auto target = target_of(tx, added);
  if (!target) return;
  added.target = key_of(*target);
  const auto own = parent_of(added);
  if (auto mutual = peer_towards(tx, target->head.id, own.id); mutual && !mutual->target.id) {
    mutual->target = own;
    tx.put(*mutual);
  }
}

void bind_waiting_peers(transaction& tx, const network& created) {
  const auto home =
      created.head.project ? project_name(tx, created.head.project) : std::string(default_project);
  for (auto& peer : tx.all<network_peer>())
    if (!peer.target.id && peer.target_network == created.name && peer.target_project == home) {
      peer.target = key_of(created);
      tx.put(peer);
    }
}

status check_peered_change(const state_view& s, const requestor& who, const network& old,
                           const network& next) {
  if (net::parse_network_config(old.config).subnets() ==
      net::parse_network_config(next.config).subnets())
    return ok();
  for (const auto& other : peered_networks(s, next)) {
    if (other.head.project != next.head.project && is_restricted_client(s, who))
      return fail(errc::forbidden,
                  "A restricted client cannot change the subnets of network " +
                      in_quotes(next.name) +
                      " while it is peered with another project: delete the peer first");
    MUSTER_TRY(check_distinct_subnets(s, other, next));
  }
  return ok();
}

status check_not_captured_by_peer(const state_view& s, project_id owner, object_id except,
                                  const std::vector<net::range>& added,
                                  const std::vector<net::range>& before) {
  auto fresh = added;
  std::erase_if(fresh, [&](const net::range& one) {
    return std::ranges::any_of(before, [&](const net::range& old) { return old.contains(one); });
  });
  if (fresh.empty() || !checks_managed_addresses(s)) return ok();
  const auto asking = s.row<project>({}, {owner.value});
  for (const auto& tenant : s.all<network>()) {
    const auto is_foreign = [&](const network& peer) {
      return peer.head.project != tenant.head.project;
    };
    if (tenant.head.id == except || !is_of_restricted_project(s, tenant) ||
        std::ranges::none_of(peered_networks(s, tenant), is_foreign))
      continue;
    for (const auto& subnet : ungranted_subnets(s, tenant)) {
      const auto overlaps = [&](const net::range& one) { return one.overlaps(subnet.addresses()); };
      if (std::ranges::none_of(fresh, overlaps)) continue;
      // A restricted project must not learn the names of other projects.
      const auto which = asking && is_restricted(*asking)
                             ? std::string("another network")
                             : "network " + in_quotes(tenant.name) + " in project " +
                                   in_quotes(project_name(s, tenant.head.project));
      return fail(errc::bad_request,
                  "Cannot use addresses in " + subnet.text() + ": that is the subnet of " + which +
                      ", which would capture the traffic of its peers to these addresses. Choose "
                      "other addresses, or have the peering deleted");
    }
  }
  return ok();
}

}  // namespace muster::state

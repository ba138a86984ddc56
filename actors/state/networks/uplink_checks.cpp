#include "actors/state/networks/uplink_checks.hpp"

#include "actors/state/network_users.hpp"
#include "actors/state/networks/host_reports.hpp"
#include "actors/state/networks/uplinks.hpp"
#include "actors/state/restrictions/principal.hpp"
#include "actors/state/restrictions/restrictions.hpp"
#include "schemas/basic/quotes.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/net/bgp_config.hpp"
#include "schemas/projects.hpp"

namespace muster::state {

namespace {

/// Returns why the uplink does not offer the prefix; empty if it does.
std::string unoffered_reason(const network& uplink, const net::prefix& wanted) {
  const auto offer = net::parse_uplink_config(uplink.config).family(wanted.host.family);
  const auto family = "ipv" + std::to_string(wanted.host.family);
  const auto of = " of uplink network " + in_quotes(uplink.name);
  const auto addresses = wanted.addresses();
  if (!offer.gateway)
    return "uplink network " + in_quotes(uplink.name) + " has no " + family + " gateway";
  if (addresses.contains(offer.gateway->host)) return "it contains the gateway" + of;
  if (std::ranges::any_of(offer.ranges,
                          [&](const net::range& one) { return one.overlaps(addresses); }))
    return "it overlaps with " + family + ".ovn.ranges" + of;
  const bool is_routed = std::ranges::any_of(offer.routes, [&](const net::prefix& route) {
    return route.addresses().contains(addresses);
  });
  const bool is_on_link =
      uplink.type == "physical" && offer.gateway->addresses().contains(addresses);
  return is_routed || is_on_link ? "" : "it is not within " + family + ".routes" + of;
}

std::vector<net::range> subnets_granted_on(const project& p, const network& uplink) {
  std::vector<net::range> all;
  for (const auto& entry : units::words(value_in(p.config, "restricted.networks.subnets")))
    if (entry.starts_with(uplink.name + ":"))
      if (const auto one = net::range::parse(entry.substr(uplink.name.size() + 1)))
        all.push_back(*one);
  return all;
}

/// A restricted project without subnets of its own may use those routes of its uplinks that no
/// other project was given.
bool may_use_on_uplink(const state_view& s, const project& p, const network& uplink,
                       const net::prefix& wanted) {
  if (!is_restricted(p)) return true;
  const auto addresses = wanted.addresses();
  auto allowed = subnets_granted_on(p, uplink);
  if (value_in(p.config, "restricted.networks.subnets").empty() &&
      std::ranges::count(allowed_uplinks(s, {p.head.id.value}), uplink.name) != 0) {
    for (const auto& other : s.all<project>())
      for (const auto& theirs : subnets_granted_on(other, uplink))
        if (theirs.overlaps(addresses)) return false;
    const auto offer = net::parse_uplink_config(uplink.config).family(wanted.host.family);
    for (const auto& route : offer.routes) allowed.push_back(route.addresses());
  }
  return std::ranges::any_of(allowed,
                             [&](const net::range& one) { return one.contains(addresses); });
}

/// Returns the addresses of members, and those that other networks use outside.
std::vector<net::range> addresses_of_others(const state_view& s, const network& overlay) {
  std::vector<net::range> all;
  for (const auto& host : member_hosts(s))
    for (const auto& own : host.addresses) all.push_back(net::range::of(own.host));
  for (const auto& other : s.all<network>()) {
    if (other.head.id == overlay.head.id) continue;
    for (const auto& used : uplink_network_of(s, other) ? external_prefixes(s, other)
                                                        : external_listen_addresses(s, other))
      all.push_back(used.addresses());
    if (!net::is_uplink(other))
      for (const auto& used : net::host_routes_of(other)) all.push_back(used.addresses());
    for (const int family : {4, 6})
      if (const auto own =
              net::range::parse(value_in(other.config, net::outside_address_key(family))))
        all.push_back(*own);
  }
  return all;
}

/// @param user the project whose restrictions apply
status check_external_prefixes(const state_view& s, const network& overlay, project_id user,
                               const std::vector<net::prefix>& added) {
  const auto uplink = uplink_network_of(s, overlay);
  if (!uplink || added.empty()) return ok();
  const auto in = s.row<project>({}, {user.value}).value_or(project{});
  const auto taken = addresses_of_others(s, overlay);
  for (const auto& wanted : added) {
    const auto refusal =
        "Network " + in_quotes(overlay.name) + " cannot use " + wanted.text() + " on its uplink: ";
    if (!may_use_on_uplink(s, in, *uplink, wanted))
      return fail(errc::forbidden, refusal +
                                       "it is not within restricted.networks.subnets of project " +
                                       in_quotes(in.name));
    if (const auto why = unoffered_reason(*uplink, wanted); !why.empty())
      return fail(errc::bad_request, refusal + why);
    if (std::ranges::any_of(
            taken, [&](const net::range& one) { return one.overlaps(wanted.addresses()); }))
      return fail(errc::bad_request,
                  refusal + "it overlaps with another network or with the address of a member");
  }
  return ok();
}

/// Checks a NIC's routes or a listen address, which must not overlap with those of their own
/// network either.
/// @param except the instance that the routes belong to
status check_external_destinations(const state_view& s, const network& on, project_id user,
                                   object_id except, const std::vector<net::prefix>& added) {
  if (added.empty() || !uplink_network_of(s, on)) return ok();
  MUSTER_TRY(check_external_prefixes(s, on, user, added));
  auto used = external_listen_addresses(s, on);
  each_instance_on(s, on, [&](const instance& other, const device_map& nics) {
    for (const auto& [name, nic] : nics)
      if (other.head.id != except)
        std::ranges::copy(routes_of_nic(nic, ".routes.external"), std::back_inserter(used));
  });
  for (const auto& wanted : added)
    if (std::ranges::any_of(used, [&](const net::prefix& one) {
          return one.addresses().overlaps(wanted.addresses());
        }))
      return fail(errc::conflict, wanted.text() +
                                      " overlaps with a forward, a load balancer or the external "
                                      "route of a NIC on network " +
                                      in_quotes(on.name) + ": choose other addresses");
  return ok();
}

status check_uplink_choice(const state_view& s, const network& next) {
  const auto name = value_in(next.config, "network");
  const auto allowed = allowed_uplinks(s, next.head.project);
  const auto in = s.row<project>({}, {next.head.project.value}).value_or(project{});
  if (name == "none" || std::ranges::count(allowed, name) != 0 ||
      (name.empty() && (allowed.empty() || !is_restricted(in))))
    return ok();
  if (is_restricted(in))
    return fail(errc::forbidden,
                "Project " + in_quotes(in.name) +
                    " may only use the uplink networks in its restricted.networks.uplinks: set the "
                    "key network to one of them, or to none");
  return fail(errc::bad_request, "Network " + in_quotes(name) +
                                     " cannot be an uplink: it must be a network of type physical "
                                     "or bridge with ipv4.ovn.ranges or ipv6.ovn.ranges");
}

status check_overlay_on_uplink(const state_view& s, const requestor& who, const network* old,
                               const network& next) {
  const auto before = old ? old->config : string_map{};
  const bool has_other_uplink = !old || old->across.is_pending ||
                                value_in(before, "network") != value_in(next.config, "network");
  MUSTER_TRY(has_other_uplink ? check_uplink_choice(s, next) : ok());
  if (!uplink_network_of(s, next)) return ok();
  for (const int family : {4, 6})
    if (const std::string key = net::outside_address_key(family);
        value_in(before, key) != value_in(next.config, key) && is_restricted_client(s, who))
      return fail(errc::forbidden,
                  "A restricted client cannot change " + key + ": ask the operator");
  auto added = external_prefixes(s, next);
  if (!has_other_uplink)
    for (const auto& kept : external_prefixes(s, *old)) std::erase(added, kept);
  return check_external_prefixes(s, next, next.head.project, added);
}

status check_changed_uplink(const state_view& s, const network& old, const network& next) {
  const auto refusal = "Cannot change network " + in_quotes(next.name) + ": ";
  bool has_nics = false;
  if (next.type == "physical" && net::is_uplink(next) && !net::is_uplink(old))
    each_instance_on(s, old, [&](const instance&, const device_map&) { has_nics = true; });
  if (has_nics)
    return fail(errc::bad_request, refusal +
                                       "an uplink needs its parent interface, which an instance "
                                       "uses. Detach the instance first");
  for (const auto& overlay : overlays_on(s, old)) {
    const auto user = refusal + "network " + in_quotes(overlay.name) + " uses ";
    if (!net::is_uplink(next)) return fail(errc::bad_request, user + "it as its uplink");
    for (const auto& used : external_prefixes(s, overlay))
      if (const auto why = unoffered_reason(next, used); !why.empty())
        return fail(errc::bad_request, user + used.text() + ", and after the change " + why);
  }
  const auto readdressed = readdressed_overlays(s, next);
  return readdressed ? ok() : status(readdressed.error());
}

/// Checks that networks that name the same BGP peer agree on its settings, because they share one
/// session.
status check_shared_bgp_peers(const state_view& s, const network& next) {
  const auto own = net::parse_bgp_peers(next.config);
  MUSTER_TRY(own);
  for (const auto& other : own->empty() ? std::vector<network>{} : s.all<network>(project_id{})) {
    const auto theirs = other.head.id == next.head.id ? own : net::parse_bgp_peers(other.config);
    MUSTER_TRY(theirs);
    for (const auto& a : *own)
      for (const auto& b : *theirs)
        if (a.is_complete() && b.is_complete() && a.endpoint() == b.endpoint() &&
            std::tie(a.asn, a.password, a.hold_time_s) !=
                std::tie(b.asn, b.password, b.hold_time_s))
          return fail(errc::bad_request, "Network " + in_quotes(other.name) +
                                             " already has the BGP peer " + a.endpoint() +
                                             " with other settings: keep the peer in one place, "
                                             "because it gets the routes of all networks");
  }
  return ok();
}

}  // namespace

status check_uplink_relations(const state_view& s, const requestor& who, const network* old,
                              const network& next) {
  if (next.across.is_pending) return ok();
  if (next.type == "ovn") return check_overlay_on_uplink(s, who, old, next);
  MUSTER_TRY(check_shared_bgp_peers(s, next));
  return old ? check_changed_uplink(s, *old, next) : ok();
}

status check_listener_on_uplink(const state_view& s, const network& on,
                                const net::address& listen) {
  if (uplink_network_of(s, on))
    return net::parse_network_config(on.config).is_in_subnet(listen)
               ? ok()
               : check_external_destinations(s, on, on.head.project, {}, {net::prefix::of(listen)});
  for (const auto& uplink : s.all<network>(project_id{})) {
    bool is_taken =
        net::is_uplink(uplink) && net::parse_uplink_config(uplink.config).is_in_ranges(listen);
    for (const auto& overlay : overlays_on(s, uplink))
      for (const auto& used : external_prefixes(s, overlay))
        is_taken = is_taken || used.addresses().contains(listen);
    if (is_taken)
      return fail(errc::bad_request, "Cannot use the listen address " + in_quotes(listen.text()) +
                                         ": it belongs to the networks on uplink " +
                                         in_quotes(uplink.name));
  }
  return ok();
}

status check_nic_on_uplink(const state_view& s, const instance& of, const device_map& before,
                           const string_map& nic) {
  const auto on = find_network(s, of.head.project, value_in(nic, "network"));
  if (!on) return ok();
  auto added = routes_of_nic(nic, ".routes.external");
  for (const auto& [name, old] : before)
    if (value_in(old, "network") == on->name &&
        s.get(key_of(of)))  // not after a move from another project
      for (const auto& kept : routes_of_nic(old, ".routes.external")) std::erase(added, kept);
  if (!net::is_uplink(*on))
    return check_external_destinations(s, *on, of.head.project, of.head.id, added);
  if (on->type == "physical")
    return fail(errc::bad_request, "Network " + in_quotes(on->name) +
                                       " is an uplink and needs its parent interface: use a "
                                       "network of type macvlan on the same parent");
  for (const char* key : {"ipv4.address", "ipv6.address"})
    if (const auto fixed = net::address::parse(net::nic_address(nic, key));
        fixed && net::parse_uplink_config(on->config).is_in_ranges(*fixed))
      return fail(errc::bad_request, "The address " + fixed->text() +
                                         " is reserved for the overlay networks on " +
                                         in_quotes(on->name) + ": choose another address");
  return ok();
}

}  // namespace muster::state

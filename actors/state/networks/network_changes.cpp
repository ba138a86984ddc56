#include "actors/state/networks/network_changes.hpp"

#include "actors/state/network_users.hpp"
#include "actors/state/networks/acl_rules.hpp"
#include "actors/state/networks/host_conflicts.hpp"
#include "actors/state/networks/isolation.hpp"
#include "actors/state/networks/leases.hpp"
#include "actors/state/networks/network_checks.hpp"
#include "actors/state/networks/network_numbers.hpp"
#include "actors/state/networks/peers.hpp"
#include "actors/state/networks/uplink_checks.hpp"
#include "actors/state/networks/uplinks.hpp"
#include "actors/state/restrictions/principal.hpp"
#include "actors/state/restrictions/restrictions.hpp"
#include "schemas/basic/quotes.hpp"
#include "schemas/features.hpp"
#include "schemas/net/network_config.hpp"
#include "schemas/projects.hpp"

namespace muster::state {

namespace {

bool checks_hosts(const state_view& s) { return supports(s, feature::host_reports); }

bool is_published(const object& row) {
  return table_of(row) == table::network_forward || table_of(row) == table::load_balancer;
}

result<published_address> published_in(const object& row) {
  const auto* forward = std::get_if<network_forward>(&row);
  return forward ? parse_published(*forward) : parse_published(std::get<load_balancer>(row));
}

/// Checks that a restricted client changes forwards and load balancers only on networks of
/// projects, and only within the project's allowed subnets.
status check_publisher(const state_view& s, const requestor& who, const object& row) {
  if (!is_restricted_client(s, who)) return ok();
  const auto owner = s.row<project>({}, {parent_of(row).project.value});
  if (!owner)
    return fail(errc::forbidden,
                "A restricted client cannot change forwards and load balancers of shared networks");
  // On an uplink network, `check_listener_on_uplink` decides.
  if (const auto on = s.get(parent_of(row));
      on && uplink_network_of(s, std::get<network>(*on)) &&
      value_in(owner->config, "restricted.networks.subnets").empty())
    return ok();
  const auto listen = ip_text::parse_one(name_of(row));
  if (listen && may_use_external_addresses(*owner, *listen)) return ok();
  return fail(errc::forbidden, "Project " + in_quotes(owner->name) + " may not listen on " +
                                   in_quotes(name_of(row)) +
                                   ": choose an address within its restricted.networks.subnets");
}

status check_published(const state_view& s, const requestor& who, const object* old,
                       const object& next) {
  MUSTER_TRY(check_publisher(s, who, next));
  MUSTER_TRY(check_published_limits(s, old, next));
  const auto parent = parent_of(next);
  const auto on = s.row<network>(parent.project, parent.id);
  const auto after = published_in(next);
  if (!on) return fail(errc::not_found, "Network not found");
  MUSTER_TRY(after);
  MUSTER_TRY(old ? ok() : check_listener_on_uplink(s, *on, after->listen));
  if (!old && !net::parse_network_config(on->config).is_in_subnet(after->listen))
    MUSTER_TRY(check_not_captured_by_peer(s, on->head.project, on->head.id,
                                          {net::range::of(after->listen)}));
  const auto before = published_in(old ? *old : next);
  return check_listen_address(s, *on, old && before ? &*before : nullptr, *after);
}

status check_network_count(const state_view& s, const network& next) {
  const auto owner = s.row<project>({}, {next.head.project.value});
  if (!owner || !is_restricted(*owner) || !value_in(owner->config, "limits.networks").empty() ||
      s.all<network>(next.head.project).size() < project_networks_default)
    return ok();
  return fail(errc::bad_request, "Networks limit has been reached for project " +
                                     in_quotes(owner->name) + ": without limits.networks it is " +
                                     std::to_string(project_networks_default));
}

status check_uplink_stays(const state_view& s, const network& old, const network& next) {
  const project_id within{next.head.id.value};
  if (value_in(next.config, "network") != "none" || value_in(old.config, "network") == "none" ||
      (s.all<network_forward>(within).empty() && s.all<load_balancer>(within).empty()))
    return ok();
  return fail(errc::bad_request, "Network " + in_quotes(next.name) +
                                     " needs its uplink for its forwards and load balancers: "
                                     "delete them before you set network=none");
}

status check_gateway_stays_reachable(const state_view& s, const network& old, const network& next) {
  status verdict = ok();
  for (const auto where : {table::network_forward, table::load_balancer})
    s.each(where, project_id{next.head.id.value}, [&](const object& row) {
      const auto published = published_in(row);
      if (published && hides_gateway_dns(next, *published) && !hides_gateway_dns(old, *published))
        verdict = fail(errc::bad_request,
                       "Network " + in_quotes(next.name) + " cannot use the gateway " +
                           published->listen.text() +
                           ", because a forward or load balancer takes its DNS port. Choose "
                           "another address");
      return verdict.ok();
    });
  return verdict;
}

status check_network_row(const state_view& s, const requestor& who, const network* old,
                         const network& next) {
  MUSTER_TRY(check_isolation_change(s, who, old, next));
  MUSTER_TRY(check_subnets(s, old, next));
  MUSTER_TRY(check_uplink_relations(s, who, old, next));
  MUSTER_TRY(
      check_not_captured_by_peer(s, next.head.project, next.head.id, outside_ranges_of(s, next),
                                 old ? outside_ranges_of(s, *old) : std::vector<net::range>{}));
  if (!old) return check_network_count(s, next);
  MUSTER_TRY(check_peered_change(s, who, *old, next));
  MUSTER_TRY(check_uplink_stays(s, *old, next));
  MUSTER_TRY(check_gateway_stays_reachable(s, *old, next));
  return check_nics_stay_valid(s, *old, next);
}

}  // namespace

status check_network_change(const state_view& s, const requestor& who, const object* old,
                            const object& next) {
  const auto where = table_of(next);
  const bool has_rules = where == table::network_acl || where == table::address_set;
  if ((where != table::network && !has_rules && !is_published(next)) || !checks_hosts(s))
    return ok();
  if (has_rules) return check_acl_limits(s, old, next);
  if (is_published(next)) return check_published(s, who, old, next);
  return check_network_row(s, who, old ? &std::get<network>(*old) : nullptr,
                           std::get<network>(next));
}

status check_network_deletion(const state_view& s, const requestor& who, const object& row) {
  return is_published(row) && checks_hosts(s) ? check_publisher(s, who, row) : ok();
}

status assign_id_and_numbers(transaction& tx, const object* old, object& next) {
  auto& id = head_of(next).id;
  if (!old) id = tx.next_object();
  if (!supports(tx.level(), feature::network_numbers)) return ok();
  while (!old && table_of(next) == table::network && is_tunnel_id_taken(tx, id))
    id = tx.next_object();
  if (auto* peer = std::get_if<network_peer>(&next); peer && !old) resolve_peer_targets(tx, *peer);
  if (auto* changed = std::get_if<network>(&next))
    MUSTER_TRY(allocate_outside_addresses(tx, old ? &std::get<network>(*old) : nullptr, *changed));
  auto numbered = allocate_numbers(tx, old, next);
  if (const auto* created = std::get_if<network>(&next); numbered && created && !old)
    bind_waiting_peers(tx, *created);
  return numbered;
}

void after_network_change(transaction& tx, const object* old, const object& next) {
  if (!supports(tx.level(), feature::host_reports)) return;
  if (const auto* changed = std::get_if<network>(&next)) {
    update_isolation_warning(tx, *changed);
    // `check_network_change` has refused the change if the addresses do not suffice.
    if (const auto overlays = readdressed_overlays(tx, *changed))
      for (const auto& overlay : *overlays) tx.put(overlay);
  }
  std::vector<instance> users;
  if (const auto* changed = std::get_if<instance>(&next)) users.push_back(*changed);
  if (const auto* changed = std::get_if<profile>(&next);
      changed && (!old || changed->devices != std::get<profile>(*old).devices))
    each_user_of_profile(tx, *changed, [&](const instance& user) { users.push_back(user); });
  for (const auto& user : users) release_unused_leases(tx, user);
}

void migrate_networks(transaction& tx) {
  number_existing_objects(tx);
  mark_networks_without_isolation(tx);
  for (const auto& row : tx.all<instance>()) release_unused_leases(tx, row);
}

}  // namespace muster::state

#include "actors/workflows/networks/applied_changes.hpp"

#include "actors/networks/load_failure.hpp"
#include "actors/state/instance_references.hpp"
#include "actors/state/networks/acls.hpp"
#include "actors/workflows/calls.hpp"
#include "actors/workflows/repeated_query.hpp"
#include "schemas/basic/quotes.hpp"
#include "schemas/expanded.hpp"
#include "schemas/features.hpp"
#include "schemas/problems/warning_types.hpp"
#include "schemas/projects.hpp"
#include "storage/threads/tasks.hpp"

#include <algorithm>

namespace muster::workflows {

namespace {

/// Returns whether the warning `w` concerns the changed record. In the key of a child record of a
/// network or zone, the parent's id takes the place of the project.
bool is_about(const state_view& s, const warning& w, const row_key& changed) {
  const bool is_of_rules = w.type == warning_type::network_rules_missing;
  const bool is_of_zones = w.type == warning_type::zones_unanswered;
  const bool is_about_parent = w.about.id.value == changed.project.value;
  // A warning about a member concerns the host's firewall table, which serves all overlay networks.
  if (is_of_rules && w.about.where == table::member)
    return changed.where == table::network || changed.where == table::network_forward ||
           changed.where == table::load_balancer;
  switch (changed.where) {
    case table::network_forward:
    case table::load_balancer:
    case table::network_peer:
      return (is_of_rules || w.type == warning_type::forward_addresses_unanswered) &&
             is_about_parent;
    case table::network_zone:
      return is_of_zones && (w.about.where == table::member || w.about == changed);
    case table::zone_record:
      return is_of_zones && (w.about.where == table::member || is_about_parent);
    case table::network_acl:
    case table::address_set: {
      const auto on = is_of_rules ? s.row<network>(w.about.project, w.about.id) : std::nullopt;
      return on && state::home_of_acls(s, *on) == changed.project;
    }
    case table::instance: {
      const auto i = s.row<instance>(changed.project, changed.id);
      return w.type == warning_type::instance_routes_missing && i && i->owner == w.location;
    }
    default:
      return (is_of_rules || is_of_zones) && w.about == changed;
  }
}

}  // namespace

std::vector<std::string> wait_for_networks(const context& ctx,
                                           const networks::reconcile_scope& scope) {
  auto here = storage::start_task("change of local networks",
                                  [&] { return ctx.reconcile_local_networks(scope); });
  calls::reconcile_networks request;
  if (!scope.is_everything && scope.ids.size() == 1)
    request = {{*scope.ids.begin()}, scope.has_zones};
  std::vector<std::string> silent;
  // Members of an earlier version do not support this request.
  if (supports(*ctx.server().local_view(), feature::overlay_networks))
    for (const auto& [name, done] : query_until_answered(ctx, request, true))
      if (!done || !done->value) silent.push_back(name);
  if (!here.get()) silent.push_back(ctx.server().name());
  return silent;
}

void add_network_handler(rpc::handlers& calls, const context& ctx) {
  calls.on<calls::reconcile_networks>(
      [&ctx](const rpc::incoming&, const calls::reconcile_networks& r) -> result<rpc::flag> {
        MUSTER_TRY(ctx.server().wait_readable());
        using networks::reconcile_scope;
        return rpc::flag{ctx.reconcile_local_networks(
            r.project ? reconcile_scope::of(r.project, r.with_zones) : reconcile_scope{})};
      });
}

result<string_map> members_that_failed(const context& ctx, const std::vector<row_key>& about,
                                       const std::vector<std::string>& silent) {
  std::string names;
  for (const auto& one : silent) names += (names.empty() ? "" : ", ") + one;
  if (!names.empty())
    return fail(errc::refused, "The change was saved, but was not confirmed in time by " + names +
                                   ": it will be applied there automatically. See `muster status`");
  if (!ctx.server().wait_readable())
    return fail(errc::refused,
                "The change was saved, but it is not known which members have applied it, because "
                "this member has lost contact with the leader. See `muster status`");
  const auto s = ctx.server().local_view();
  const auto online = ctx.online();
  string_map failed;
  for (const auto& w : s->all<warning>()) {
    if (w.status == warning_status::resolved || !online.contains(w.location)) continue;
    const auto m = s->row<member>({}, {w.location.value});
    if (m && std::any_of(about.begin(), about.end(),
                         [&](const row_key& one) { return is_about(*s, w, one); }))
      failed[m->name] = w.message;
  }
  return failed;
}

result<std::vector<std::string>> names_that_failed(const context& ctx, const row_key& about,
                                                   const std::vector<std::string>& silent) {
  const auto failed = members_that_failed(ctx, {about}, silent);
  MUSTER_TRY(failed);
  std::vector<std::string> names;
  for (const auto& [name, why] : *failed) names.push_back(name);
  return names;
}

status check_applied(const context& ctx, const std::vector<row_key>& about,
                     const std::vector<std::string>& silent) {
  const auto failed = members_that_failed(ctx, about, silent);
  MUSTER_TRY(failed);
  if (failed->empty()) return ok();
  const auto& [name, why] = *failed->begin();
  return fail(errc::refused, "The change was saved, but is not yet in force on " + name +
                                 ", which keeps retrying: " + why);
}

std::vector<std::string> wait_for_local_networks(const context& ctx,
                                                 const networks::reconcile_scope& scope) {
  if (ctx.reconcile_local_networks(scope)) return {};
  return {ctx.server().name()};
}

void refresh_host_reports(const context& ctx) {
  if (supports(*ctx.server().local_view(), feature::host_reports) && ctx.server().wait_readable())
    (void)wait_for_networks(ctx, networks::reconcile_scope::of({}, false));
}

status check_local_rules(const state_view& s, member_id self, const instance& row) {
  const auto devices = expand(s, row).devices;
  for (const auto& w : s.all<warning>()) {
    if (w.type != warning_type::network_rules_missing || w.location != self ||
        w.status == warning_status::resolved || !w.message.starts_with(networks::load_failure))
      continue;
    for (const auto& [name, device] : devices)
      if (const auto on = find_network(s, row.head.project, state::link_of(device));
          on && key_of(*on) == w.about)
        return fail(errc::refused, "The rules of network " + in_quotes(on->name) +
                                       " would not apply to device " + in_quotes(name) + ". " +
                                       w.message);
  }
  return ok();
}

}  // namespace muster::workflows

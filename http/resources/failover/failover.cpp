#include "actors/node/node.hpp"
#include "actors/replicas/outgoing_syncs.hpp"
#include "actors/workflows/members/failover_targets.hpp"
#include "actors/workflows/members/healing.hpp"
#include "actors/workflows/members/surrender.hpp"
#include "http/resources/failover/failover_json.hpp"
#include "http/resources/failover/selection.hpp"
#include "http/resources/failover/volume_replicas.hpp"
#include "http/resources/resources.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/intent.hpp"
#include "schemas/projects.hpp"
#include "schemas/replica_policy.hpp"

/// The routes of `muster replica`.
namespace muster::http {

namespace {

response list_verdicts(api& a, const std::string& project, const std::string& name) {
  const auto read = a.server().read(node::freshness::strict);
  if (!read) return error(read.error());
  const auto& s = *read->state;
  json_writer w;
  w.begin_object();
  if (name.empty() || names_volume(name))
    if (auto written = write_volume_replicas(w.key("volumes"), s, project, name); !written)
      return error(written.error());
  if (names_volume(name)) return sync(w.key("instances").raw("[]").end_object().take());
  std::optional<instance> only;
  if (!name.empty()) {
    const auto i = instance_named(s, project, name);
    if (!i) return error(i.error());
    only = *i;
  }
  // Assess all protected instances of the same member together, because in a failover they compete
  // for memory.
  auto all = failover::instances_with_protection(s, only ? only->owner : member_id{});
  if (only && std::ranges::count(all, *only) == 0) all.push_back(*only);
  auto judged = failover::predict_each_member(a.work(), s, all);
  if (!judged) return error(judged.error());
  if (only)
    std::erase_if(*judged, [&](const auto& one) { return one.row.head.id != only->head.id; });
  write_verdicts(w.key("instances"), s, *judged);
  return sync(w.end_object().take());
}

response begin_sync(api& a, const request& r, const state_view& s, const instance& i,
                    member_id only, bool is_full) {
  if (awaits_promotion(i)) return error(needs_promotion(i));
  if (i.holders.empty() && replica_policy_of(s, i).count != 0)
    return error(400, "Instance \"" + i.name +
                          "\" has no replicas yet: no member has been assigned to store one. "
                          "Try again in a few seconds, or see: muster replica list");
  if (i.holders.empty())
    return error(400, "Instance \"" + i.name +
                          "\" has no replicas. Set cluster.replicas, and see: muster replica list");
  if (auto there = a.passed_to_owner(r, s, i)) return *std::move(there);
  return api::begun(
      a.work().begin(workflows::instance_operation(a.work(), s, i, "Syncing replicas"),
                     [&a, key = key_of(i), only, is_full](node::operations::handle&) {
                       return replicas::sync_now(
                           a.work(), key, only ? std::optional(only) : std::nullopt, is_full);
                     }));
}

response change_replica(api& a, const request& r) {
  const auto body = json_object::parse(r.body);
  if (!body) return error(body.error());
  const auto action = body->text("action");
  const auto named = body->text("member");
  const bool starts = body->flag("start", true);
  const bool is_full = body->flag("full");
  const bool is_owner_off = body->flag("member_is_off");
  const auto read = a.server().read(node::freshness::strict);
  if (!read) return error(read.error());
  const auto& s = *read->state;
  const auto project = body->text("project", default_project);
  const auto name = body->text("name");
  if (auto good = body->good(); !good) return error(good.error());
  const member_id on{s.find(table::member, {}, named).value_or(object_id{}).value};
  if (!named.empty() && !on) return error(404, "Cluster member \"" + named + "\" not found");
  if (names_volume(name)) return change_volume_replica(a, r, s, {action, project, name, on});
  const auto i = instance_named(s, project, name);
  if (!i) return error(i.error());
  if (action == "drop")
    return error(400, "Set cluster.replicas=0 to delete the replicas of an instance");
  if (action == "sync") return begin_sync(a, r, s, *i, on, is_full);
  if (action != "promote")
    return error(400, "Unknown action \"" + action + "\": use sync or promote");
  // Only the owner can confirm that its copy has stopped.
  if (a.work().online().contains(i->owner) && workflows::has_failed_owner(s, *i))
    if (auto there = a.passed_to_owner(r, s, *i)) return *std::move(there);
  return api::begun(
      workflows::promote_at_request(a.work(), a.for_whom(r), *i, {on, starts, is_owner_off}));
}

}  // namespace

void add_failover_routes(router& routes, api& a) {
  routes.add("GET", "/internal/failover/replicas", [&a](const request& r, const captures&) {
    return list_verdicts(a, r.parameter("project"), r.parameter("name"));
  });
  routes.add("GET", "/1.0/instances/{name}/failover", [&a](const request& r, const captures& c) {
    return c.at("name").empty() || names_volume(c.at("name"))
               ? error(404, "Instance not found")
               : list_verdicts(a, api::project_asked(r), c.at("name"));
  });
  routes.add("POST", "/internal/failover/replicas",
             [&a](const request& r, const captures&) { return change_replica(a, r); });
}

}  // namespace muster::http

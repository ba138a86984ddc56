#include "http/resources/failover/volume_replicas.hpp"

#include "actors/replicas/volume_replicas.hpp"
#include "actors/state/lifecycle.hpp"
#include "actors/state/volumes.hpp"
#include "schemas/basic/quotes.hpp"
#include "schemas/basic/wall_clock.hpp"
#include "schemas/file_positions.hpp"
#include "schemas/projects.hpp"
#include "schemas/volume_replicas.hpp"

namespace muster::http {

namespace {

std::string replica_member_name(const state_view& s, member_id id) {
  return s.row<member>({}, {id.value}).value_or(member{}).name;
}

/// Returns false also while an instance that has got the volume has not completed a sync with it.
bool is_synced_with_instance(const state_view& s, const volume& v) {
  const auto i = instance_replicating(s, v);
  return i && std::ranges::any_of(replicas_of(s, v), [&](const volume_replica& replica) {
           return !is_superseded(replica, *i);
         });
}

/// Returns the volumes of this name that have replicas. Each member may have a volume of the name.
result<std::vector<volume>> replicated_volumes_named(const state_view& s,
                                                     const std::string& project,
                                                     const std::string& name) {
  const auto in = s.find(table::project, {}, project);
  if (!in) return fail(errc::not_found, "Project " + in_quotes(project) + " not found");
  const auto slash = name.find('/');
  auto all = state::volumes_named(s, home_of(s, {in->value}, "storage.volumes"),
                                  name.substr(0, slash), name.substr(slash + 1));
  if (all.empty())
    return fail(errc::not_found, "Storage volume " + in_quotes(name) + " not found in project " +
                                     in_quotes(project));
  std::erase_if(all, [&](const volume& v) { return replicas_of(s, v).empty(); });
  if (!all.empty()) return all;
  return fail(errc::not_found, "Storage volume " + in_quotes(name) + " has no replicas");
}

void write_replicated_volume(json_writer& w, const state_view& s, const volume& v) {
  w.begin_object().field("name", state::pool_name(s, v) + "/" + v.name);
  w.field("project", project_name(s, v.head.project));
  w.field("member", awaits_promotion(s, v) ? "" : replica_member_name(s, v.owner));
  w.key("replicas").begin_array();
  for (const auto& replica : replicas_of(s, v)) {
    w.begin_object().field("member", replica_member_name(s, replica.on()));
    if (replica.kept_ms != 0) w.field("age_ms", wall_ms() - std::min(wall_ms(), replica.kept_ms));
    w.end_object();
  }
  w.end_array().end_object();
}

/// Returns the volume of the request. Among volumes of the same name, a promotion means the volume
/// whose member is lost.
result<volume> requested_volume(api& a, const state_view& s, const volume_replica_request& asked) {
  auto all = replicated_volumes_named(s, asked.project, asked.name);
  MUSTER_TRY(all);
  if (asked.on)
    std::erase_if(*all, [&](const volume& v) { return !replica_on(s, v.head.id, asked.on); });
  if (all->empty())
    return fail(errc::not_found,
                replica_member_name(s, asked.on) + " has no replica of " + in_quotes(asked.name));
  const auto online = a.online();
  const auto is_meant = [&](const volume& v) {
    return asked.action == "promote"
               ? awaits_promotion(s, v) || !online.contains(v.owner) || !check_not_held(s, v)
               : !is_synced_with_instance(s, v);
  };
  const auto meant = std::ranges::count_if(*all, is_meant);
  if (meant > 1)
    return fail(errc::bad_request, "Several members have a volume " + in_quotes(asked.name) +
                                       ": choose a replica with --member, or rename a volume");
  return meant == 0 ? all->front() : *std::ranges::find_if(*all, is_meant);
}

response drop_volume_replicas(api& a, const request& r, const state_view& s, const volume& v,
                              member_id only) {
  if (awaits_promotion(s, v) && (!only || only == v.owner)) return error(needs_promotion(s, v));
  for (const auto& replica : replicas_of(s, v)) {
    if (only && replica.on() != only) continue;
    const auto done =
        a.work().submit(a.for_whom(r), note_volume_replica{v.head.id, replica.on(), 0, true});
    if (!done) return error(done.error());
  }
  return sync("{}");
}

response promote_volume_on(api& a, const request& r, const state_view& s, const volume& v,
                           member_id chosen) {
  const auto online = a.online();
  for (const auto& replica : replicas_of(s, v))
    if (!chosen && online.contains(replica.on())) chosen = replica.on();
  const auto on = s.row<member>({}, {chosen.value});
  if (!on || !online.contains(chosen))
    return error(503, "Cannot promote a replica of " + in_quotes(v.name) +
                          ": the member with the replica is offline");
  if (chosen != a.server().self()) return a.forward(r, *on, std::chrono::minutes(2));
  auto o = a.new_operation("Promoting replica", project_name(s, v.head.project));
  o.resources["storage_volumes"] = {state::path_of(s, v)};
  return a.start_operation(std::move(o), [&a, by = a.for_whom(r), v](node::operations::handle&) {
    return replicas::promote_volume_replica(a.work(), by, key_of(v))
        .context("Cannot promote a replica of " + in_quotes(v.name));
  });
}

}  // namespace

status write_volume_replicas(json_writer& w, const state_view& s, const std::string& project,
                             const std::string& name) {
  auto all = name.empty() ? s.all<volume>() : replicated_volumes_named(s, project, name);
  MUSTER_TRY(all);
  w.begin_array();
  for (const auto& v : *all)
    if (!name.empty() || (!replicas_of(s, v).empty() && !is_synced_with_instance(s, v)))
      write_replicated_volume(w, s, v);
  w.end_array();
  return ok();
}

response change_volume_replica(api& a, const request& r, const state_view& s,
                               const volume_replica_request& asked) {
  if (asked.action != "promote" && asked.action != "drop")
    return error(400, "A volume is synced together with its instance: name the instance instead");
  const auto v = requested_volume(a, s, asked);
  if (!v) return error(v.error());
  if (is_synced_with_instance(s, *v))
    return error(400, "The replicas of " + in_quotes(asked.name) +
                          " are synced with the instance " +
                          in_quotes(instance_replicating(s, *v)->name) +
                          (asked.action == "drop" ? ": set its cluster.replicas=0 instead"
                                                  : ": promote that instance instead"));
  return asked.action == "drop" ? drop_volume_replicas(a, r, s, *v, asked.on)
                                : promote_volume_on(a, r, s, *v, asked.on);
}

}  // namespace muster::http

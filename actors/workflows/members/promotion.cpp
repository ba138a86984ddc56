#include "actors/workflows/members/promotion.hpp"

#include "actors/node/secrets.hpp"
#include "actors/replicas/stored_replicas.hpp"
#include "actors/workflows/failover/start_obstacles.hpp"
#include "actors/workflows/instances/moves.hpp"
#include "actors/workflows/placement/placement.hpp"
#include "schemas/attached_volumes.hpp"
#include "schemas/features.hpp"
#include "schemas/file_positions.hpp"
#include "schemas/intent.hpp"
#include "schemas/problems/warning_types.hpp"
#include "storage/instances/replica_store.hpp"

#include <algorithm>

namespace muster::failover {

namespace {

using workflows::caller;
using workflows::context;

/// Maps the uuid of each replicated volume and volume snapshot to the uuid that it has on the
/// replica's member after the failover.
string_map promoted_volumes(const state_view& s, const instance& i, const replica_status& from) {
  const instances::sync_number sync{from.contents.generation, from.contents.sync};
  string_map all;
  for (const auto& v : volumes_of(s, i)) {
    if (!from.volumes.contains(v.row.uuid)) continue;
    all[v.row.uuid] = instances::uuid_after_failover(from.volumes.at(v.row.uuid), sync);
    for (const auto& one : s.all<volume_snapshot>(within(v.row)))
      all[one.uuid] = instances::uuid_after_failover(one.uuid, sync);
  }
  return all;
}

/// Deletes the records of snapshots that are newer than the replica. Returns a message that lists
/// the missing snapshots and volumes.
std::string drop_missing_snapshots(const context& ctx, const caller& by, const state_view& s,
                                   const instance& i, const replica_status& from) {
  std::string snapshots;
  std::string volumes;
  const auto drop_if_missing = [&](const auto& one) {
    // Empty if the member did not list the replica's directories.
    const auto& parts = from.contents.parts;
    if (parts.empty() || parts.contains(instances::snapshot_part(one.uuid))) return;
    snapshots += (snapshots.empty() ? "" : ", ") + one.name;
    if (const auto erased = ctx.submit(by, erase_object{key_of(one), {}}); !erased)
      snapshots += " (still listed: " + erased.error().detail + ")";
  };
  for (const auto& one : s.all<instance_snapshot>(within(i))) drop_if_missing(one);
  for (const auto& v : volumes_of(s, i))
    if (from.volumes.contains(v.row.uuid))
      for (const auto& one : s.all<volume_snapshot>(within(v.row))) drop_if_missing(one);
    else
      volumes += (volumes.empty() ? "" : ", ") + v.row.name;
  return (snapshots.empty() ? "" : " Missing snapshots: " + snapshots + ".") +
         (volumes.empty() ? "" : " Detached volumes: " + volumes + ".");
}

void warn_of_loss(const context& ctx, const caller& by, const state_view& s, const instance& i,
                  const replica_status& from) {
  const auto lost = s.row<member>({}, {i.owner.value}).value_or(member{}).name;
  auto text = "Up to " + std::to_string(loss_seconds(from.loss_ms)) + " s of writes were lost." +
              drop_missing_snapshots(ctx, by, s, i, from);
  if (!check_nothing_held(s, i))
    text = "The files on " + lost + " were set back or missing. " + text + " What " + lost +
           " still has stays there for a week, and can be restored as a copy with: muster undelete";
  else if (!awaits_promotion(i))
    text += " The files with those writes stay on " + lost + " for a week. When " + lost +
            (ctx.online().contains(i.owner) ? " can read them again" : " is back") +
            ", restore them as a copy with: muster undelete";
  // Below this level, the new failover reuses the last warning, which may be acknowledged.
  if (!supports(s, feature::problem_records))
    warn_on_error(ctx.submit(by, settle_warning{warning_type::failed_over, from.on, key_of(i)}),
                  "Failed to resolve the last failover warning of instance " + i.name);
  const auto raised = ctx.submit(
      by, raise_warning{warning_type::failed_over, from.on, key_of(i), text, severity::moderate});
  if (!raised)
    ctx.log("warning", "Failed to record the loss of instance " + i.name + " (" + text +
                           "): " + raised.error().detail);
}

status open_replica_on(const context& ctx, const caller& by, const instance& i, const member& on,
                       std::uint64_t sync) {
  if (on.id() == ctx.server().self()) return replicas::open_replica(ctx, i, sync);
  return ctx.peers().call(by, on, replicas::calls::open_replica{rpc::ref_of(i), sync, i.generation},
                          {.reuses_connection = true});
}

/// Keeps an overlapping promotion from committing the volumes of one sync with the root disk of
/// another: see `promotion_claim_key`. Returns the claim, which is empty if none is needed.
result<std::string> claim_promotion(const context& ctx, const caller& by, const state_view& s,
                                    const instance& i, const replica_status& from) {
  if (from.volumes.empty() || !supports(s, feature::lasting_replicas)) return std::string{};
  const auto claim = node::random_hex(8);
  MUSTER_TRY(workflows::edit_config(ctx, by, key_of(i), {{promotion_claim_key, claim}}));
  const auto now = ctx.server().local_view()->row<instance>(i.head.project, i.head.id);
  if (now && now->generation == i.generation) return claim;
  return fail(errc::conflict, "the instance has already failed over, or was moved or deleted");
}

/// Makes the member that holds the replica the instance's owner in the cluster state. That member
/// must already have prepared the replica's files for the failover.
status commit_promotion(const context& ctx, const caller& by, const state_view& s,
                        const assessed& what, const replica_status& from, const promotion& how,
                        const std::string& claim) {
  const auto& i = what.row;
  const auto on = s.row<member>({}, {from.on.value}).value_or(member{});
  const auto lost = s.row<member>({}, {i.owner.value}).value_or(member{});
  const bool is_planned = what.start && what.start->target.id() == from.on;
  string_map notes{{workflows::choice_key,
                    is_planned ? what.start->reason : on.name + ": had its newest replica"}};
  // An instance that was set back has not left a lost member, and is not to return.
  if (how.assumed.lost.contains(i.owner)) notes[origin_key] = origin_on_leaving(s, i, lost);
  MUSTER_TRY(workflows::edit_config(ctx, by, key_of(i), notes));
  if (how.is_owner_back()) return fail(errc::conflict, "Cluster member " + lost.name + " is back");
  MUSTER_TRY(prepare_target_member(ctx, by, i, from.on, how.assumed.is_requested));
  heal_instance command{key_of(i), from.on, i.generation, from.loss_ms,
                        promoted_volumes(s, i, from)};
  if (how.assumed.is_requested && supports(s, feature::requested_promotions)) {
    command.is_requested = true;
    command.wanted = how.wanted.value_or(intent_of(i));
    command.tree = from.contents.tree;
  }
  if (from.contents.tree != i.tree && supports(s, feature::lasting_replicas)) {
    command.has_earlier_root = true;
    command.tree = from.contents.tree;
    command.image = from.contents.image;
  }
  command.claim = claim;
  MUSTER_TRY(ctx.submit(by, std::move(command)));
  warn_of_loss(ctx, by, s, i, from);
  return ok();
}

/// Checks that the cluster's format level supports this promotion of a replica. Members that run an
/// older release can only promote a complete, current replica of an instance that is supposed to
/// run.
status check_level_allows(const state_view& s, const instance& i, const replica_status& from) {
  const bool is_plain = i.wanted != power::stopped && from.data != replica_freshness::outdated &&
                        from.volumes.size() == volumes_of(s, i).size();
  if (is_plain || supports(s, feature::requested_promotions)) return ok();
  return fail(errc::unavailable,
              "This promotion needs the current release on all members: finish the upgrade");
}

}  // namespace

status prepare_target_member(const context& ctx, const caller& by, const instance& i,
                             member_id target, bool ignores_groups) {
  const auto s = ctx.server().local_view();
  const auto on = s->row<member>({}, {target.value});
  if (!on) return fail(errc::not_found, "Cluster member not found");
  // The failover of another member may have used the target since this failover was planned.
  if (const auto why = first_text(record_obstacles(*s, i, *on), {obstacle_kind::placement_group});
      !why.empty() && !ignores_groups)
    return fail(errc::changed, on->name + ": " + why);
  if (on->state != member_state::evacuated || is_lost(*on)) return ok();
  const auto turned = ctx.submit(by, turn_member{target, on->state, member_state::created});
  if (!turned) return turned.error().code == errc::changed ? ok() : status(turned.error());
  const auto text = on->name + " is in service again, because no other member could run " + i.name;
  ctx.log("warning", text);
  ignore_error(ctx.submit(by, raise_warning{warning_type::evacuation_overruled, target, key_of(*on),
                                            text, severity::high}),
               "the log has the same text");
  return ok();
}

/// Each member with a replica is tried twice. A member that is asked to start from one version of
/// its replica may receive a newer version first, which makes the attempt fail.
status promote_replica(const context& ctx, const caller& by, assessed what, const promotion& how) {
  constexpr std::size_t attempts_per_member = 2;
  std::multiset<member_id> failed;
  status first_error = ok();
  const auto& i = what.row;
  for (;;) {
    const auto s = ctx.server().local_view();
    const auto from = std::ranges::find_if(what.outcome.replicas, [&](const replica_status& r) {
      return r.unusable.empty() && (how.assumed.is_requested || r.objection.empty()) &&
             (!how.only || r.on == how.only) && failed.count(r.on) < attempts_per_member;
    });
    if (from == what.outcome.replicas.end())
      return first_error ? fail(errc::unavailable, what.outcome.reason) : first_error;
    MUSTER_TRY(check_level_allows(*s, i, *from));
    const auto on = s->row<member>({}, {from->on.value}).value_or(member{});
    const auto claim = claim_promotion(ctx, by, *s, i, *from);
    MUSTER_TRY(claim);
    const auto opened = open_replica_on(ctx, by, i, on, from->contents.sync);
    if (opened) return commit_promotion(ctx, by, *s, what, *from, how, *claim);
    if (first_error)
      first_error = fail(opened.error().code,
                         "Cannot open the replica on " + on.name + ": " + opened.error().detail);
    const auto now = ctx.server().local_view()->row<instance>(i.head.project, i.head.id);
    if (!now || now->generation != i.generation) return first_error;  // another promotion has won
    failed.insert(from->on);
    auto again = assess(ctx, *s, {i}, how.assumed);
    if (!again) return first_error;
    what.outcome = std::move(again->front().outcome);
    if (what.start && what.start->is_set_by_scriptlet)
      prefer_replica(*s, i, what.start->target.id(), what.outcome);
  }
}

std::string losses_of(const state_view& s, const instance& i) {
  std::string lines;
  if (i.lost.empty()) return lines;
  for (const auto& w : s.referring<warning>(by_subject(key_of(i))))
    if (w.type == warning_type::failed_over) lines += w.type + ": " + w.message + "\n";
  return lines;
}

}  // namespace muster::failover

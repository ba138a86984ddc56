#include "actors/workflows/members/healing.hpp"

#include "actors/reconcile/job_failures.hpp"
#include "actors/state/commands/file_positions.hpp"
#include "actors/state/healing_conditions.hpp"
#include "actors/state/planned_stops.hpp"
#include "actors/state/spreads/warning_scope.hpp"
#include "actors/state/spreads/warnings.hpp"
#include "actors/workflows/completion_guard.hpp"
#include "actors/workflows/instances/moves.hpp"
#include "actors/workflows/members/failover_order.hpp"
#include "actors/workflows/members/failover_preparation.hpp"
#include "actors/workflows/members/failover_targets.hpp"
#include "actors/workflows/members/lease_watch.hpp"
#include "actors/workflows/members/maintenance.hpp"
#include "actors/workflows/members/promotion.hpp"
#include "actors/workflows/members/surrender.hpp"
#include "actors/workflows/placement/placement.hpp"
#include "schemas/attached_volumes.hpp"
#include "schemas/features.hpp"
#include "schemas/file_positions.hpp"
#include "schemas/problems/warning_types.hpp"
#include "schemas/replica_policy.hpp"
#include "schemas/shared_pools.hpp"
#include "storage/threads/shared_map.hpp"

#include <algorithm>
#include <atomic>

namespace muster::workflows {

namespace {

using failover::assessed;

/// Creates the instance again from its image on another member.
status recreate_elsewhere(const context& ctx, const caller& by, const state_view& s,
                          const instance& i, const member& lost,
                          const failover::planned_start& to) {
  MUSTER_TRY(edit_config(ctx, by, key_of(i),
                         {{origin_key, origin_on_leaving(s, i, lost)}, {choice_key, to.reason}}));
  if (!supports(s, feature::healing_sets_status))  // later levels do this in the move
    MUSTER_TRY(
        ctx.submit(by, report_instance{key_of(i), i.generation, instance_status::creating, ""}));
  // Do not wait for the start: the new owner starts the instance by itself. An unresponsive owner
  // therefore does not delay the failover of other instances.
  const auto moved = ctx.submit(by, move_instance{key_of(i), to.target.id(), i.generation});
  return moved ? ok() : status(moved.error());
}

/// Gives an instance with shared disks to another member, which starts the instance by itself.
status reassign_shared(const context& ctx, const caller& by, const state_view& s, const instance& i,
                       const member& lost, const failover::planned_start& to, bool is_requested) {
  MUSTER_TRY(edit_config(ctx, by, key_of(i),
                         {{origin_key, origin_on_leaving(s, i, lost)}, {choice_key, to.reason}}));
  const auto moved =
      ctx.submit(by, heal_instance{key_of(i), to.target.id(), i.generation, 0, {}, is_requested});
  return moved ? ok() : status(moved.error());
}

std::vector<instance> healable_on(const state_view& s, const member& lost) {
  auto all = s.referring<instance>(by_id(table::member, lost.id()));
  std::erase_if(all, [&](const instance& i) {
    return intent_of(i) == power::stopped || !fence::may_be_healed(s, i);
  });
  return all;
}

/// The instances that an automatic failover of this process is handing over.
storage::shared_map<object_id, bool>& instances_in_failover() {
  static storage::shared_map<object_id, bool> all;
  return all;
}

/// Returns why an automatic failover that was decided in the state `then` must not go on; empty if
/// it may.
std::string why_withdrawn(const state_view& then, const state_view& now, const instance& i) {
  if (fence::is_failover_suspended(now) || fence::threshold_s(now) == 0)
    return "failover was switched off meanwhile";
  const auto row = now.row<instance>(i.head.project, i.head.id);
  const bool is_same = row && fence::may_be_healed(now, *row) &&
                       replica_policy_of(now, *row).healing == replica_policy_of(then, i).healing;
  return is_same ? "" : "its failover settings were changed meanwhile";
}

/// Returns whether another member has instances that may be waiting for their failover.
bool has_other_outage(const context& ctx, member_id lost) {
  const auto s = ctx.server().local_view();
  const auto online = ctx.online();
  return std::ranges::any_of(s->all<member>(), [&](const member& m) {
    return m.id() != lost && !online.contains(m.id()) && !is_lost(m) &&
           m.own_config.contains(fence::lease_key) && !healable_on(*s, m).empty();
  });
}

/// Marks the member as lost and evacuated. From this log entry on, nothing starts on the member
/// until the member has applied the entry and has returned to service. Leaves an evacuated member
/// unchanged.
status mark_lost(const context& ctx, const caller& by, const member& lost) {
  const auto is_marked = [&] {
    const auto now = ctx.server().local_view()->row<member>({}, lost.head.id);
    return now && now->state == member_state::evacuated;
  };
  if (is_marked()) return ok();
  MUSTER_TRY(
      ctx.submit(by, set_config{{}, {}, lost.id(), {{lost_key, name_of_state(lost.state)}}}));
  const auto out = ctx.submit(by, turn_member{lost.id(), lost.state, member_state::evacuated});
  return out || is_marked() ? ok() : status(out.error());
}

/// Fails over the instances of one lost member, each in the way that its assessment has chosen: by
/// promoting a replica, by taking over shared disks, or by recreating the instance from its image.
class member_failover {
public:
  member_failover(const context& ctx, caller by, member lost, failover::promotion how)
      : ctx_(ctx), by_(std::move(by)), lost_(std::move(lost)), how_(std::move(how)) {}

  status run(const std::vector<assessed>& all) {
    const auto s = ctx_.server().local_view();
    for (const auto& one : all)
      if (one.outcome.is_possible())
        add_task(*s, one.row, [this, &s = *s, &one] { return hand_over(s, one); });
      else
        failures_.add(*s, one.row, one.outcome.reason);
    MUSTER_TRY(mark_lost(ctx_, by_, lost_));
    // The limit keeps a tenant with many priorities from holding up other tenants and members.
    const std::chrono::seconds waits_max(has_other_outage(ctx_, lost_.id()) ? 5 : 30);
    failover::run_in_priority_order(ctx_, *s, std::exchange(tasks_, {}), clock::now() + waits_max);
    if (has_come_back_) return cancel_failover();
    failover::report_scriptlet_errors(ctx_, by_, *s, all);
    if (failures_.empty()) return ok();
    return fail(errc::unavailable,
                "These instances stay on " + lost_.name + ": " + failures_.text());
  }

  [[nodiscard]] status hand_over(const state_view& s, const assessed& one) const;

private:
  void add_task(const state_view& s, const instance& i, const std::function<status()>& begin) {
    tasks_.push_back({i, [this, &s, i, begin] { return attempt(s, i, begin); }});
  }

  bool attempt(const state_view& s, const instance& i, const std::function<status()>& begin) {
    if (how_.is_owner_back()) has_come_back_ = true;
    if (has_come_back_) return false;
    if (const auto why =
            how_.assumed.is_requested ? "" : why_withdrawn(s, *ctx_.server().local_view(), i);
        !why.empty()) {
      failures_.add(s, i, why);
      return false;
    }
    const auto now = ctx_.server().local_view()->row<instance>(i.head.project, i.head.id);
    if (!now || now->generation != i.generation) return false;  // another failover was faster
    const auto begun = how_.assumed.is_requested ? begin() : alone(i.head.id, begin);
    if (begun) return true;
    failures_.add(s, i, begun.error().detail);
    if (!how_.assumed.is_requested && !how_.is_owner_back()) warn(i, begun.error());
    return false;
  }

  static status alone(object_id id, const std::function<status()>& work) {
    auto& all = instances_in_failover();
    if (all.update(id, [](bool& is_taken) { return std::exchange(is_taken, true); })) return ok();
    const std::shared_ptr<void> release(nullptr, [&](void*) { all.erase(id); });
    return work();
  }

  /// Raises a warning about a failover that was assessed as possible, but failed. The protection
  /// monitor, which checks whether instances can fail over, resolves the warning later.
  void warn(const instance& i, const failure& why) const {
    const auto text = "its failover has failed, and is retried: " + why.detail;
    const auto raised = ctx_.submit(
        by_, raise_warning{
                 warning_type::failover_impossible, {}, key_of(i), text, severity::high, true});
    if (!raised) ctx_.log("warning", "Instance " + i.name + ": " + text);
  }

  /// Ends the failover of a member that has come back, and restores its state. The instances that
  /// have not moved yet stay on that member with their files.
  status cancel_failover() {
    const auto turned =
        ctx_.submit(by_, turn_member{lost_.id(), member_state::evacuated, lost_.state});
    if (!turned && turned.error().code != errc::changed)
      return turned.error();  // errc::changed means that the member has returned by itself
    return fail(errc::busy,
                "Cluster member " + lost_.name + " is back, and keeps its other instances");
  }

  const context& ctx_;
  caller by_;
  member lost_;
  failover::promotion how_;
  std::atomic<bool> has_come_back_ = false;
  instance_failures failures_;
  std::vector<failover::failover_task> tasks_;
};

status member_failover::hand_over(const state_view& s, const assessed& one) const {
  if (!failover::needs_placement(s, one)) return failover::promote_replica(ctx_, by_, one, how_);
  if (!one.start) return one.start.error();
  MUSTER_TRY(failover::prepare_target_member(ctx_, by_, one.row, one.start->target.id()));
  if (!failover::is_recreated(s, one.row))
    return reassign_shared(ctx_, by_, s, one.row, lost_, *one.start, how_.assumed.is_requested);
  MUSTER_TRY(recreate_elsewhere(ctx_, by_, s, one.row, lost_, *one.start));
  // The problem of an outage names its failovers. A member that is excluded or left out has no
  // such problem, or joins again before that problem is announced.
  const bool is_unannounced =
      state::is_raised(s, warning_type::disk_outdated, lost_.id(), {}) ||
      state::is_raised(s, warning_type::records_set_back, lost_.id(), {}) ||
      s.row<member_standing>({}, lost_.head.id).value_or(member_standing{}).is_left_out ||
      !how_.assumed.lost.contains(lost_.id());
  const bool has_snapshots = !s.all<instance_snapshot>(within(one.row)).empty();
  if ((!is_unannounced && !has_snapshots) || !supports(s, feature::surviving_disks)) return ok();
  const auto text =
      "The instance was recreated from its image, without the files that it had on " + lost_.name +
      (has_snapshots ? ". These files and the instance's snapshots stay there for a week after "
                       "that member is back. To restore them as a copy, run: muster undelete"
                     : "");
  warn_on_error(ctx_.submit(by_, raise_warning{warning_type::failed_over, one.start->target.id(),
                                               key_of(one.row), text, severity::moderate}),
                "Failed to record the loss of instance " + one.row.name);
  return ok();
}

node::operation make_failover_operation(const context& ctx, const member& lost) {
  auto o = ctx.new_operation("Healing cluster");
  o.resources["cluster_members"] = {"/1.0/cluster/members/" + lost.name};
  return o;
}

/// Returns whether the member is unreachable and recorded as offline or lost. A failover can mark a
/// member as lost before `cluster.offline_threshold` has passed.
bool is_known_to_be_down(const context& ctx, const state_view& s, const member& m) {
  const auto standing = s.row<member_standing>({}, m.head.id).value_or(member_standing{});
  return (standing.is_offline || is_lost(m)) && !ctx.online().contains(m.id());
}

failover::promotion requested_promotion(const context& ctx, member_id lost) {
  return {.assumed = {{lost}, failover::silent_ms_of(ctx, lost), true, true},
          .is_owner_back = [&ctx, lost] { return ctx.online().contains(lost); }};
}

status promote_one(const context& ctx, const caller& by, const instance& i, const member& owner,
                   const failover::promotion& how, bool is_owner_off) {
  const auto s = ctx.server().local_view();
  auto judged = how.only
                    ? failover::assess(ctx, *s, {i}, how.assumed)
                    : failover::plan_failover(ctx, *s, {i}, how.assumed, failover::stage::failover);
  MUSTER_TRY(judged);
  const auto& outcome = judged->front().outcome;
  const auto from = std::ranges::find_if(
      outcome.replicas, [&](const auto& r) { return !how.only || r.on == how.only; });
  const auto cannot = "Cannot promote a replica of \"" + i.name + "\": ";
  if (from == outcome.replicas.end())
    return fail(errc::bad_request, cannot +
                                       (how.only ? "that member has no replica of the instance"
                                                 : "the instance has no replicas") +
                                       ". See: muster replica list");
  const bool has_no_data = from->data == failover::replica_freshness::none;
  if (has_no_data &&
      std::ranges::contains(position_of(*s, i).value_or(file_position{}).newer_replicas, from->on))
    return fail(
        errc::bad_request,
        cannot + "the instance has already run from that replica. Run \"incus admin recover\" on " +
            s->row<member>({}, {from->on.value}).value_or(member{}).name);
  const bool may_have_moved = has_no_data && i.generation > 1;
  if (!from->unusable.empty())
    return fail(errc::unavailable,
                cannot + s->row<member>({}, {from->on.value}).value_or(member{}).name + ": " +
                    from->unusable +
                    (may_have_moved ? ". If the instance had just moved, muster undelete lists its "
                                      "earlier files as " +
                                          i.name + "-before-move"
                                    : ""));
  const auto current = [&] {
    return ctx.server().local_view()->row<instance>(i.head.project, i.head.id).value_or(i);
  };
  if (how.assumed.lost.contains(i.owner)) {
    if (!is_owner_off) MUSTER_TRY(await_lease_end(ctx, owner, {i}));
    MUSTER_TRY(mark_lost(ctx, by, owner));
  }
  const auto promoted = failover::promote_replica(ctx, by, judged->front(), how);
  // The automatic failover waits for the same lease, and may have done the same.
  if (!promoted && (current().generation == i.generation || current().owner != from->on ||
                    current().wanted != how.wanted || !fence::may_be_healed(*s, i)))
    return promoted;
  if (!how.only) failover::report_scriptlet_errors(ctx, by, *s, *judged);
  const auto now = ctx.server().local_view();
  const auto moved = now->row<instance>(i.head.project, i.head.id);
  const auto on = moved ? now->row<member>({}, {moved->owner.value}) : std::nullopt;
  if (!on) return fail(errc::not_found, "Instance not found");
  return request_arrival_completion(ctx, by, *moved, *on, moved->wanted == power::running);
}

}  // namespace

bool is_healable(const state_view& s, const member& lost) { return !healable_on(s, lost).empty(); }

void prepare_healing(const context& ctx, const member& silent) {
  const auto s = ctx.server().local_view();
  const auto all = healable_on(*s, silent);
  if (all.empty() || !supports(*s, feature::prepared_failover)) return;
  const auto done = failover::prepare_failover(ctx, silent.id(), all);
  ctx.log("info", "Cluster member " + silent.name +
                      " is silent: the failover of its instances is " +
                      (done ? "prepared" : "not fully prepared: " + done.error().detail));
}

std::vector<member> returned_lost_members(const context& ctx) {
  const auto s = ctx.server().local_view();
  if (supports(*s, feature::member_return)) return {};
  const auto online = ctx.online();
  auto all = s->all<member>();
  std::erase_if(all, [&](const member& m) {
    return !is_lost(m) || !online.contains(m.id()) || !is_healable(*s, m);
  });
  return all;
}

void return_instances_to_lost_member(const context& ctx) {
  for (const auto& m : returned_lost_members(ctx))
    if (const auto done =
            ctx.submit(internal_caller("healing"),
                       turn_member{m.id(), member_state::evacuated, state_before_loss(m)});
        !done)
      ctx.log("warning",
              "Failed to return cluster member " + m.name + " to service: " + done.error().detail);
}

result<node::operation> heal_at_request(const context& ctx, const caller& by, const member& lost) {
  if (!is_known_to_be_down(ctx, *ctx.server().local_view(), lost))
    return fail(errc::bad_request, "Cluster member \"" + lost.name +
                                       "\" is not offline: evacuate it without this action");
  return ctx.begin(
      make_failover_operation(ctx, lost), [&ctx, by, lost](node::operations::handle&) -> status {
        MUSTER_TRY(await_lease_end(
            ctx, lost,
            ctx.server().local_view()->referring<instance>(by_id(table::member, lost.id()))));
        const auto how = requested_promotion(ctx, lost.id());
        const auto s = ctx.server().local_view();
        const auto judged = failover::plan_failover(
            ctx, *s, s->referring<instance>(by_id(table::member, lost.id())), how.assumed,
            failover::stage::failover);
        return judged ? member_failover(ctx, by, lost, how).run(*judged) : judged.error();
      });
}

result<node::operation> promote_at_request(const context& ctx, const caller& by, const instance& i,
                                           const promotion_request& asked) {
  const auto s = ctx.server().local_view();
  const auto owner = s->row<member>({}, {i.owner.value}).value_or(member{});
  const bool is_down = !awaits_promotion(i) && is_known_to_be_down(ctx, *s, owner);
  const bool is_held = !check_nothing_held(*s, i);
  // After a boot, the owner reports the rollback just before it reports that the instance is down.
  const auto has_stopped = [&] {
    const auto now = ctx.server().local_view();
    const auto row = now->row<instance>(i.head.project, i.head.id);
    return row && state::may_yield_to_replica(*now, *row);
  };
  if (!is_down && is_held &&
      !ctx.wait_until(clock::now() + std::chrono::seconds(3), "the instance's stop", has_stopped))
    return fail(errc::bad_request, "Cannot promote a replica of \"" + i.name +
                                       "\" while the instance runs: stop the instance first");
  const bool surrenders =
      !is_down && !is_held && i.owner == ctx.server().self() && has_failed_owner(*s, i);
  if (!is_down && !is_held && !surrenders && !awaits_promotion(i))
    return fail(errc::bad_request, "Cannot promote a replica of \"" + i.name +
                                       "\": its cluster member " + owner.name +
                                       " is not offline. Use \"incus move\", which loses no data");
  auto how = requested_promotion(ctx, is_down ? i.owner : member_id{});
  how.only = asked.from;
  how.wanted = asked.starts ? power::running : power::stopped;
  return ctx.begin(instance_operation(ctx, *s, i, "Promoting replica"),
                   [&ctx, by, i, owner, how, surrenders, asked](node::operations::handle&) {
                     const auto promote = [&](const instance& now) {
                       return promote_one(ctx, by, now, owner, how, asked.is_owner_off);
                     };
                     return surrenders ? while_surrendered(ctx, by, i, promote) : promote(i);
                   });
}

status promote_newest_replica(const context& ctx, const instance& i,
                              const std::vector<member_id>& among) {
  const auto s = ctx.server().local_view();
  // The owner has yet to report that the instance is down, or the instance keeps running.
  if (!state::may_yield_to_replica(*s, i) || among.empty()) return ok();
  auto how = requested_promotion(ctx, {});
  const auto judged = failover::assess(ctx, *s, {i}, how.assumed);
  MUSTER_TRY(judged);
  auto all = judged->front().outcome.replicas;
  std::erase_if(all, [&](const failover::replica_status& r) {
    // Only an operator may give up a volume, or go back behind a restore.
    return !r.unusable.empty() || std::ranges::count(among, r.on) == 0 ||
           r.volumes.size() != volumes_of(*s, i).size() ||
           (r.data == failover::replica_freshness::outdated && has_lost_files(*s, i));
  });
  if (all.empty()) return ok();  // the instance's problem stays open
  how.only = std::ranges::max(all, {}, [](const failover::replica_status& r) {
               return std::pair(r.contents.generation, r.contents.sync);
             }).on;
  return failover::promote_replica(ctx, internal_caller("rollback"), judged->front(), how);
}

status promote_after_removal(const context& ctx, const instance& i, std::uint64_t silent_ms) {
  auto how = requested_promotion(ctx, {});
  how.assumed.silent_ms = silent_ms;
  how.wanted = power::running;
  const auto judged = failover::assess(ctx, *ctx.server().local_view(), {i}, how.assumed);
  MUSTER_TRY(judged);
  const auto& replicas = judged->front().outcome.replicas;
  if (replicas.empty() || !replicas.front().problem().empty())
    return fail(errc::unavailable,
                replicas.empty() ? "it has no replicas" : replicas.front().problem());
  how.only = replicas.front().on;
  return failover::promote_replica(ctx, internal_caller("healing"), judged->front(), how);
}

status fail_over_surrendered(const context& ctx, const caller& by, const instance& i,
                             std::uint64_t down_ms) {
  const failover::promotion how{.assumed = {{}, down_ms, true},
                                .is_owner_back = [] { return false; }};
  const auto s = ctx.server().local_view();
  const auto judged = failover::plan_failover(ctx, *s, {i}, how.assumed, failover::stage::failover);
  MUSTER_TRY(judged);
  if (!judged->front().outcome.is_possible())
    return fail(errc::refused, judged->front().outcome.reason);
  const auto owner = s->row<member>({}, {i.owner.value}).value_or(member{});
  return member_failover(ctx, by, owner, how).hand_over(*s, judged->front());
}

void heal(const context& ctx, const member& lost, const std::function<bool()>& is_back,
          const std::function<void(status)>& then) {
  const failover::promotion how{
      .assumed = {{lost.id()}, failover::silent_ms_of(ctx, lost.id()), true},
      .is_owner_back = is_back};
  const auto s = ctx.server().local_view();
  auto waiting = healable_on(*s, lost);
  std::erase_if(waiting, [](const instance& i) { return instances_in_failover().get(i.head.id); });
  // The verdicts and the failovers of single instances have their own warnings.
  const auto record_start = [&](const status& begun) {
    reconcile::record_job({"begin the failover of " + lost.name},
                          begun ? ok() : fail(errc::refused, begun.error().detail),
                          std::chrono::minutes(1));
    if (!begun) then(begun);
  };
  const auto judged =
      failover::plan_failover(ctx, *s, waiting, how.assumed, failover::stage::failover);
  if (!judged) return record_start(judged.error());
  // No warning is raised here: the protection monitor warns about each instance that cannot fail
  // over.
  if (std::ranges::none_of(*judged, [](const assessed& one) { return one.outcome.is_possible(); }))
    return then(fail(errc::unavailable, "No instance of " + lost.name + " can fail over now"));
  auto o = make_failover_operation(ctx, lost);
  o.is_due = true;
  const auto begun =
      ctx.begin(std::move(o), [&ctx, lost, how, all = *judged, then](node::operations::handle&) {
        completion_guard waits(then);
        auto done = member_failover(ctx, internal_caller("healing"), lost, how).run(all);
        waits.complete(done);
        return done;
      });
  record_start(begun ? ok() : begun.error());
}

}  // namespace muster::workflows

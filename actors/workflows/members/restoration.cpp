#include "actors/workflows/members/restoration.hpp"

#include "actors/events/narration.hpp"
#include "actors/state/spreads/warnings.hpp"
#include "actors/workflows/failover/host_checks.hpp"
#include "actors/workflows/failover/start_obstacles.hpp"
#include "actors/workflows/instances/moves.hpp"
#include "actors/workflows/members/evacuation_run.hpp"
#include "actors/workflows/members/maintenance.hpp"
#include "schemas/basic/limits.hpp"
#include "schemas/move_state.hpp"
#include "schemas/problems/warning_types.hpp"
#include "storage/threads/waits.hpp"

namespace muster::workflows {

namespace {

/// Returns the instances that have left the member, and those that its evacuation has stopped.
std::vector<instance> instances_to_restore(const state_view& s, member_id home) {
  std::vector<instance> all;
  s.each(table::instance, std::nullopt, [&](const object& row) {
    const auto& i = std::get<instance>(row);
    if (origin_of(s, i) == home || (i.owner == home && move_state_of(i).awaits_restore()))
      all.push_back(i);
    return true;
  });
  return all;
}

/// Moves an instance back to this member. Checks that the instance can start on this member before
/// stopping it on its current member.
status move_instance_back(const context& ctx, const caller& by, const instance& i,
                          start_after_move start) {
  const auto s = ctx.server().local_view();
  const auto me = s->row<member>({}, {ctx.server().self().value}).value_or(member{});
  if (i.owner == me.id()) return edit_config(ctx, by, key_of(i), {{origin_key, ""}});
  const auto from = s->row<member>({}, {i.owner.value}).value_or(member{});
  // A member that has just started may not have connected to the owner yet.
  const auto is_shown_offline =
      s->row<member_standing>({}, from.head.id).value_or(member_standing{}).is_offline;
  const auto deadline = clock::now() + limits::dial_deadline;
  const auto is_online = [&] { return ctx.online().contains(i.owner); };
  if (!storage::wait_until(is_shown_offline ? clock::now() : deadline, "the member " + from.name,
                           storage::every(std::chrono::milliseconds(50)), is_online))
    return fail(errc::unavailable, "it is on \"" + from.name + "\", which is offline");
  if (const auto usable = check_pools_answer(ctx, i); !usable)
    return fail(errc::refused, "it stays on " + from.name + ", as " + usable.error().detail);
  auto obstacle = failover::group_obstacle(*s, i, me);
  if (obstacle.empty() && intent_of(i) != power::stopped)
    obstacle = failover::host_obstacle(ctx, *s, i);
  if (!obstacle.empty())
    return fail(errc::refused, "it stays on " + from.name + ", as it cannot start on " + me.name +
                                   ": " + obstacle);
  return request_relocation(ctx, by, i, from, me.name, start);
}

status start_here(const context& ctx, const caller& by, const instance& i) {
  const auto step = next_move_step(i, move_event::start_turn_reached);
  if (step.action == move_action::start) {
    MUSTER_TRY(check_pools_answer(ctx, i));
    MUSTER_TRY(ensure_running(ctx, by, i));
  }
  return edit_config(ctx, by, key_of(i), config_changes(step));
}

status resolve_evacuation_warnings(const context& ctx, const caller& by) {
  const auto s = ctx.server().local_view();
  for (const auto& w : s->all<warning>()) {
    if (w.type != warning_type::stopped_by_evacuation || w.location != ctx.server().self() ||
        w.status == warning_status::resolved)
      continue;
    MUSTER_TRY(ctx.submit(by, settle_warning{w.type, w.location, w.about}));
  }
  return ok();
}

status restore_instances(const context& ctx, const caller& by, node::operations::handle& h) {
  const auto view = confirmed_view(ctx, h);
  MUSTER_TRY(view);
  const auto& s = **view;
  const auto self = ctx.server().self();
  const auto all = instances_to_restore(s, self);
  const auto ordered = ordered_starts(s, all);
  ctx.log("info", "Restoring cluster member " + events::quoted_for_log(ctx.server().name()) +
                      " (instances: " + std::to_string(all.size()) + "); by " +
                      events::describe_requestor(by.who));
  instance_failures failures;
  const auto start_waiting = [&](bool is_last_step) {
    const auto now = ctx.server().local_view();
    std::vector<instance> waiting;
    for (const auto& listed : all) {
      auto i = now->row<instance>(listed.head.project, listed.head.id);
      if (i && i->owner == self && move_state_of(*i).is_marked() &&
          ordered.contains(i->head.id) == is_last_step)
        waiting.push_back(*std::move(i));
    }
    return in_start_order(s, waiting, h, [&](const instance& i) {
      report_progress(h, "Starting \"" + i.name + "\"");
      if (const auto started = start_here(ctx, by, i); !started)
        failures.add(s, i, started.error().detail);
    });
  };
  MUSTER_TRY(start_waiting(false));
  in_stop_order(s, all, [&](const instance& i) {
    if (origin_of(s, i) != self) return;
    report_progress(h, "Migrating \"" + i.name + "\" to " + ctx.server().name());
    const auto back = move_instance_back(
        ctx, by, i,
        ordered.contains(i.head.id) ? start_after_move::later : start_after_move::at_once);
    if (!back) failures.add(s, i, back.error().detail);
  });
  MUSTER_TRY(start_waiting(true));
  return failures.empty() ? resolve_evacuation_warnings(ctx, by)
                          : fail(errc::refused, failures.text());
}

/// Sets this member's state to "restoring". A member that was lost also advances its own state when
/// it is back. If that happens concurrently and the change fails, the change is retried from the
/// state that the member has advanced to.
status enter_restore(const context& ctx, const caller& by, const member& me) {
  auto turned = change_own_state(ctx, by, me.state, member_state::restoring);
  if (!turned && turned.error().code == errc::changed &&
      !value_in(me.own_config, lost_key).empty()) {
    const auto next =
        me.state == member_state::evacuated ? member_state::returned : member_state::created;
    turned = change_own_state(ctx, by, next, member_state::restoring);
  }
  return turned ? clear_lost_state(ctx, by) : turned;
}

}  // namespace

result<node::operation> restore(const context& ctx, const caller& by, const member& me,
                                bool only_state) {
  const bool was_lost = !value_in(me.own_config, lost_key).empty();
  if (me.state == member_state::evacuating)
    return fail(errc::conflict, "Cluster member is being evacuated");
  if (me.state == member_state::created && !was_lost &&
      instances_to_restore(*ctx.server().local_view(), me.id()).empty())
    return fail(errc::bad_request, "Cluster member is not evacuated");
  auto reserved = begin_maintenance(ctx, me);
  if (!reserved) return fail(errc::conflict, "Cluster member is being restored");
  if (me.state != member_state::restoring) MUSTER_TRY(enter_restore(ctx, by, me));
  // If the restore fails, a member that an operator had evacuated returns to the state "evacuated".
  const auto on_failure = was_lost || me.state == member_state::created ? member_state::created
                                                                        : member_state::evacuated;
  auto o = ctx.new_operation("Restoring cluster member");
  o.resources["cluster_members"] = {"/1.0/cluster/members/" + me.name};
  const auto held = std::make_shared<std::shared_ptr<void>>(std::move(reserved));
  return ctx.begin(
      std::move(o), [&ctx, by, only_state, on_failure, held](node::operations::handle& h) {
        // Release the reservation of `begin_maintenance` when this function returns, rather than
        // when the operation is destroyed, which happens later.
        const auto until_the_end = std::move(*held);
        const auto back = only_state ? ok() : restore_instances(ctx, by, h);
        const auto turned = change_own_state(ctx, by, member_state::restoring,
                                             back ? member_state::created : on_failure);
        return back ? turned : back;
      });
}

}  // namespace muster::workflows

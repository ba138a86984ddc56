#include "actors/workflows/members/restoration.hpp"

#include "actors/events/narration.hpp"
#include "actors/state/spreads/warnings.hpp"
#include "actors/workflows/failover/gathering.hpp"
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

bool is_by_client(const caller& by) { return by.who.protocol != automatic_protocol; }

/// Returns why each instance cannot move back to this member. The instances are judged together, so
/// that two of them do not get the same port or the same place in a placement group.
std::map<object_id, std::string> obstacles_to_return(const context& ctx, const state_view& s,
                                                     std::vector<instance> all) {
  using enum failover::obstacle_kind;
  const auto me = s.row<member>({}, {ctx.server().self().value}).value_or(member{});
  std::erase_if(all, [&](const instance& i) { return i.owner == me.id(); });
  auto known = failover::ask_about_starts(ctx, s, all, me);
  std::map<object_id, std::string> found;
  for (const auto& i : all) {
    const auto obstacles = failover::start_obstacles(s, i, me, known);
    auto why = intent_of(i) == power::stopped
                   ? failover::first_text(obstacles, {cluster_group, placement_group})
                   : failover::first_text(obstacles, {cluster_group, pool, host_defect, network,
                                                      placement_group, taken, host});
    if (why.empty())
      failover::reserve_start(s, i, me.id(), known);
    else
      found[i.head.id] = std::move(why);
  }
  return found;
}

/// Moves an instance back to this member, unless there is an obstacle.
status move_instance_back(const context& ctx, const caller& by, const instance& i,
                          const std::string& obstacle, start_after_move start) {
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

/// Resolves the warnings about the instances that no longer wait for a restore.
status resolve_evacuation_warnings(const context& ctx, const caller& by) {
  const auto s = ctx.server().local_view();
  for (const auto& w : s->all<warning>()) {
    if (w.type != warning_type::stopped_by_evacuation || w.location != ctx.server().self() ||
        w.status == warning_status::resolved)
      continue;
    const auto i = s->row<instance>(w.about.project, w.about.id);
    if (!i || !move_state_of(*i).awaits_restore() || intent_of(*i) != power::stopped)
      MUSTER_TRY(ctx.submit(by, settle_warning{w.type, w.location, w.about}));
  }
  return ok();
}

/// Makes the instances stay where they are, and as they are, through later restores.
status forget_evacuation(const context& ctx, const caller& by) {
  const auto self = ctx.server().self();
  const auto s = ctx.server().local_view();
  for (const auto& i : instances_to_restore(*s, self)) {
    string_map changes;
    if (origin_of(*s, i) == self) changes[origin_key] = "";
    if (i.owner == self)
      changes = config_changes(next_move_step(i, move_event::cancelled), changes);
    if (auto done = edit_config(ctx, by, key_of(i), changes);
        !done && done.error().code != errc::not_found)
      return done;
  }
  return resolve_evacuation_warnings(ctx, by);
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
  const auto note_failure = [&](const instance& i, const status& how) {
    if (how) return;
    const auto now = ctx.server().local_view();
    const auto row = now->row<instance>(i.head.project, i.head.id);
    if (row && row->owner == self)
      ignore_error(edit_config(ctx, by, key_of(i), {{origin_key, ""}}),
                   "the next restore removes the key");
    if (!row || is_by_client(by) || !has_tenant_fault(*now, *row))
      failures.add(s, i, how.error().detail);
  };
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
      note_failure(i, start_here(ctx, by, i));
    });
  };
  MUSTER_TRY(start_waiting(false));
  const auto obstacles = obstacles_to_return(ctx, *ctx.server().local_view(), all);
  in_stop_order(s, all, [&](const instance& i) {
    if (origin_of(s, i) != self) return;
    report_progress(h, "Migrating \"" + i.name + "\" to " + ctx.server().name());
    const auto back = move_instance_back(
        ctx, by, i, obstacles.contains(i.head.id) ? obstacles.at(i.head.id) : "",
        ordered.contains(i.head.id) ? start_after_move::later : start_after_move::at_once);
    note_failure(i, back);
  });
  MUSTER_TRY(start_waiting(true));
  auto resolved = resolve_evacuation_warnings(ctx, by);
  if (failures.empty()) return resolved;
  return fail(errc::refused,
              ctx.server().name() +
                  " is in service again, but not all its instances are back: " + failures.text());
}

/// Raises a warning about a failed restore whose result no client sees.
void report_result(const context& ctx, const caller& by, const status& how) {
  const auto self = ctx.server().self();
  const row_key me{table::member, {}, {self.value}};
  if (!how && !is_by_client(by) && !is_in_rolling_maintenance(*ctx.server().local_view(), self))
    warn_on_error(ctx.submit(by, raise_warning{warning_type::failback_failed, self, me,
                                               how.error().detail, severity::moderate}),
                  "Failed to report that instances did not move back");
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
  auto o = ctx.new_operation("Restoring cluster member");
  o.resources["cluster_members"] = {"/1.0/cluster/members/" + me.name};
  const auto held = std::make_shared<std::shared_ptr<void>>(std::move(reserved));
  return ctx.begin(std::move(o), [&ctx, by, only_state, held](node::operations::handle& h) {
    // Release the reservation of `begin_maintenance` when this function returns, rather than
    // when the operation is destroyed, which happens later.
    const auto until_the_end = std::move(*held);
    const auto back = only_state ? forget_evacuation(ctx, by) : restore_instances(ctx, by, h);
    const auto turned = change_own_state(ctx, by, member_state::restoring, member_state::created);
    report_result(ctx, by, back);
    return back ? turned : back;
  });
}

}  // namespace muster::workflows

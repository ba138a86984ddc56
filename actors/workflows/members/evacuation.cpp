#include "actors/workflows/members/evacuation.hpp"

#include "actors/events/narration.hpp"
#include "actors/workflows/members/evacuation_planner.hpp"
#include "actors/workflows/members/evacuation_run.hpp"
#include "actors/workflows/members/maintenance.hpp"
#include "schemas/features.hpp"

#include <algorithm>

namespace muster::workflows {

namespace {

bool stores_plans(const state_view& s) { return supports(s, feature::maintenance_plans); }

/// Sets the member's state to "evacuating". The mode is stored in the same log entry, so it
/// survives a crash.
status enter_evacuation(const context& ctx, const caller& by, const member& me,
                        const std::string& mode) {
  MUSTER_TRY(clear_lost_state(ctx, by));
  if (!stores_plans(*ctx.server().local_view()))
    return change_own_state(ctx, by, me.state, member_state::evacuating);
  evacuation_plan undecided;
  undecided.head.id = me.head.id;
  undecided.mode = mode;
  const auto done = ctx.submit(by, plan_evacuation{undecided});
  return done ? ok() : status(done.error());
}

/// Returns the stored evacuation plan, or makes and stores a new plan.
result<evacuation_plan> decided_plan(const context& ctx, const caller& by, const state_view& s,
                                     const member& me, const std::string& mode) {
  const auto stored = s.row<evacuation_plan>({}, me.head.id);
  if (stored && stored->is_decided) return *stored;
  auto plan = plan_for_member(ctx, s, me, stored ? stored->mode : mode);
  if (!plan || !stores_plans(s)) return plan;
  const auto done = ctx.submit(by, plan_evacuation{*plan});
  return done ? plan : done.error();
}

void log_start(const context& ctx, const caller& by, const member& me,
               const evacuation_plan& plan) {
  const auto moves = static_cast<std::size_t>(std::ranges::count_if(
      plan.steps, [](const evacuation_step& step) { return static_cast<bool>(step.target); }));
  ctx.log("info", "Evacuating cluster member " + events::quoted_for_log(me.name) +
                      " (instances to move: " + std::to_string(moves) +
                      ", to leave here: " + std::to_string(plan.steps.size() - moves) + "); by " +
                      events::describe_requestor(by.who));
}

/// Evacuates this member's instances, and sets the member's final state. The member returns to
/// service if an instance does not stop; instances that have moved stay on their new members.
status carry_out_evacuation(const context& ctx, const caller& by, const std::string& mode,
                            node::operations::handle& h) {
  const auto s = confirmed_view(ctx, h);
  MUSTER_TRY(s);
  const auto me = (*s)->row<member>({}, {ctx.server().self().value});
  if (!me || me->state != member_state::evacuating)
    return fail(errc::changed, "The cluster member is not being evacuated any more");
  const auto plan = decided_plan(ctx, by, **s, *me, mode);
  if (plan) log_start(ctx, by, *me, *plan);
  const auto ended =
      plan ? run_evacuation(ctx, by, *plan, h) : evacuation_result{false, plan.error()};
  auto turned = clear_lost_state(ctx, by);
  if (turned)
    turned = change_own_state(ctx, by, member_state::evacuating,
                              ended.is_clear ? member_state::evacuated : member_state::created);
  return ended.is_clear && !turned ? turned : ended.outcome;
}

}  // namespace

result<node::operation> evacuate(const context& ctx, const caller& by, const member& me,
                                 std::string mode) {
  const bool is_alone = ctx.server().local_view()->all<member>().size() == 1;
  if (is_alone && (mode.empty() || mode == "auto")) mode = "stop";
  if (is_alone && mode != "stop")
    return fail(errc::bad_request,
                "Can't perform \"" + mode + "\" evacuation on a single node cluster");
  if (me.state == member_state::evacuated)
    return fail(errc::bad_request, "Cluster member is already evacuated");
  if (me.state == member_state::restoring)
    return fail(errc::conflict, "Cluster member is being restored");
  auto reserved = begin_maintenance(ctx, me);
  if (!reserved) return fail(errc::conflict, "Cluster member is being evacuated");
  if (me.state != member_state::evacuating) MUSTER_TRY(enter_evacuation(ctx, by, me, mode));
  auto o = ctx.new_operation("Evacuating cluster member");
  o.resources["cluster_members"] = {"/1.0/cluster/members/" + me.name};
  const auto held = std::make_shared<std::shared_ptr<void>>(std::move(reserved));
  return ctx.begin(std::move(o), [&ctx, by, mode, held](node::operations::handle& h) {
    // Release the reservation of `begin_maintenance` when this function returns, rather than when
    // the operation is destroyed, which happens later.
    const auto until_the_end = std::move(*held);
    return carry_out_evacuation(ctx, by, mode, h);
  });
}

void evacuate_at_shutdown(const context& ctx, const caller& by) {
  const auto own_record = [&ctx] {
    return ctx.server().local_view()->row<member>({}, {ctx.server().self().value});
  };
  const auto config =
      ctx.server().local_view()->only<server_config>().value_or(server_config{}).config;
  const auto me = own_record();
  if (value_in(config, "core.shutdown_action") != "evacuate" ||
      ctx.server().local_view()->all<member>().size() < 2 || !me ||
      (me->state != member_state::created && me->state != member_state::returned))
    return;
  if (const auto begun = evacuate(ctx, by, *me, ""); !begun)
    return ctx.log("warning", "Failed to evacuate before the shutdown: " + begun.error().detail);
  const auto ended =
      ctx.wait_until(by.deadline_for(std::chrono::minutes(5)), "the evacuation", [&] {
        const auto now = own_record();
        return !now || now->state != member_state::evacuating;
      });
  if (!ended)
    ctx.log(
        "warning",
        "The evacuation before the shutdown did not end in time; it continues at the next start");
}

}  // namespace muster::workflows

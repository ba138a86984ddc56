#include "actors/maintenance/plan_runner.hpp"

#include "actors/maintenance/member_steps.hpp"
#include "actors/maintenance/plan_changes.hpp"
#include "actors/maintenance/planned_outages.hpp"
#include "actors/reconcile/member_tasks.hpp"

namespace muster::maintenance {

namespace {

class plan_runner {
public:
  explicit plan_runner(const workflows::context& ctx) : ctx_(ctx), steps_(ctx) {}

  /// Returns whether the plan has changed. A write that fails is repeated at the next call.
  bool reconcile() {
    const auto self = ctx_.server().self();
    const auto known = ctx_.server().local_view()->only<maintenance_plan>();
    const bool leads = known && workflows::is_leader_with_quorum(ctx_);
    if (known && known->state == maintenance_state::failed) steps_.accept_outages();
    if (!leads || !known->works_on(known->turn.on)) timed_turn_ = {};
    if (!known || known->has_ended() ||
        !(leads || known->works_on(self) || has_failed_on(*known, self)) ||
        !ctx_.server().wait_readable())
      return false;
    const auto me = ctx_.server().acting();
    const auto plan = me ? me->view->only<maintenance_plan>() : std::nullopt;
    if (!plan) return false;
    auto next = leads ? supervised(*me->view, *plan) : *plan;
    if (next == *plan && plan->works_on(self)) next = advanced(*me->view, *plan);
    if (has_failed_on(*plan, self)) steps_.give_back(*me->view, next);
    return next != *plan && reconcile::commit(ctx_.server(), store_progress{next});
  }

private:
  /// Returns whether the plan has failed after it has begun to evacuate the member.
  static bool has_failed_on(const maintenance_plan& plan, member_id id) {
    return plan.state == maintenance_state::failed && plan.turn.on == id && plan.turn.evacuates;
  }

  maintenance_plan supervised(const state_view& s, maintenance_plan plan) {
    if (!s.row<member>({}, {plan.turn.on.value}))
      return plan.state == maintenance_state::running
                 ? with_next_turn(s, plan, ctx_.server().self(), ctx_.online())
                 : plan;
    if (!plan.works_on(plan.turn.on)) return plan;
    const std::pair turn(plan.uuid, plan.turn);
    if (std::exchange(timed_turn_, turn) != turn) step_began_ = rpc::clock::now();
    if (rpc::clock::now() - step_began_ < std::chrono::seconds(plan.timeout_s)) return plan;
    timed_turn_ = {};
    // A resumed plan asks for the reboot again, but keeps waiting for the same command.
    if (plan.turn.step == maintenance_step::reboot) ++plan.turn.attempt;
    return with_failure(
        s, plan,
        "timed out after " + std::to_string(plan.timeout_s) + " s: " +
            (ctx_.online().contains(plan.turn.on) ? plan.message : "the member is offline"));
  }

  maintenance_plan advanced(const state_view& s, maintenance_plan plan) {
    const auto done = steps_.advance(s, plan);
    if (done) return with_step_done(plan);
    if (done.error().code == errc::busy) {
      plan.message = done.error().detail;
      return plan;
    }
    if (done.error().code != errc::conflict || plan.turn.step != maintenance_step::command)
      ++plan.turn.attempt;
    return with_failure(s, plan, done.error().detail);
  }

  const workflows::context& ctx_;
  member_steps steps_;
  std::pair<std::string, maintenance_turn> timed_turn_;
  rpc::clock::time_point step_began_;
};

}  // namespace

workflows::periodic_settings make_plan_runner(const workflows::context& ctx,
                                              raft::stop_member stop) {
  const auto reconcile = [&ctx, runner = std::make_shared<plan_runner>(ctx)] {
    end_expired_suspension(ctx);
    return std::chrono::milliseconds(runner->reconcile() ? 100 : 1000);
  };
  return {"maintenance", reconcile, std::move(stop)};
}

}  // namespace muster::maintenance

#include "actors/workflows/members/evacuation_run.hpp"

#include "actors/workflows/instances/live_moves.hpp"
#include "actors/workflows/instances/moves.hpp"
#include "actors/workflows/members/evacuation_planner.hpp"
#include "actors/workflows/members/maintenance.hpp"
#include "actors/workflows/placement/placement.hpp"
#include "actors/workflows/rollouts/replica_steps.hpp"
#include "schemas/move_state.hpp"
#include "schemas/problems/warning_types.hpp"
#include "storage/threads/channel.hpp"
#include "storage/threads/shared_map.hpp"

namespace muster::workflows {

namespace {

constexpr std::size_t targets_tried_max = 3;

class evacuation_run {
public:
  evacuation_run(const context& ctx, const caller& by, const evacuation_plan& plan,
                 node::operations::handle& h)
      : ctx_(ctx),
        by_(by),
        operation_(h),
        self_(ctx.server().self()),
        mode_(plan.mode),
        keeps_running_(is_in_rolling_maintenance(*ctx.server().local_view(), self_)) {
    for (const auto& step : plan.steps) steps_[step.instance.id] = step;
  }

  evacuation_result run() {
    const auto s = ctx_.server().local_view();
    ordered_ = ordered_starts(*s, planned_instances());
    in_stop_order(*s, s->referring<instance>(by_id(table::member, self_)),
                  [&](const instance& i) { stop_or_move(i); });
    auto waiting = planned_instances();
    std::erase_if(waiting, [&](const instance& i) {
      return i.owner == self_ || !move_state_of(i).is_marked() || !error_of(i).empty();
    });
    const auto started =
        in_start_order(*s, waiting, operation_, [&](const instance& i) { start_moved(i); });
    auto ended = read_result();
    if (ended.outcome) ended.outcome = started;
    return ended;
  }

private:
  /// Returns the instance's record from a state that a quorum has confirmed, because other members
  /// also write to these records. Without a quorum the local state is used: then every step fails,
  /// and `read_result` reports that.
  [[nodiscard]] std::optional<instance> current(const row_key& key) const {
    const auto confirmed = ctx_.server().read(node::freshness::strict);
    if (confirmed) return confirmed->state->row<instance>(key.project, key.id);
    return ctx_.server().local_view()->row<instance>(key.project, key.id);
  }

  /// Returns the instances in the plan that still exist.
  [[nodiscard]] std::vector<instance> planned_instances() const {
    const auto s = ctx_.server().local_view();
    std::vector<instance> all;
    for (const auto& [id, step] : steps_)
      if (auto i = s->row<instance>(step.instance.project, id)) all.push_back(*std::move(i));
    return all;
  }

  [[nodiscard]] evacuation_step step_of(const instance& i) const {
    const auto planned = steps_.find(i.head.id);
    if (planned != steps_.end()) return planned->second;
    return {key_of(i), {}, false, true, false, "it arrived after the plan was made"};
  }

  void set_error(const instance& i, const std::string& why) { errors_.put(i.head.id, why); }
  [[nodiscard]] std::string error_of(const instance& i) const { return errors_.get(i.head.id); }

  /// If the instance is an application's replica that is to be replaced, waits for its replacement
  /// on another member. Returns whether the instance was replaced. If not, the caller carries out
  /// `step`.
  bool is_replaced(const instance& i, const evacuation_step& step) {
    if (!waits_for_successor(*ctx_.server().local_view(), i, step)) return false;
    report_progress(operation_, "Replacing \"" + i.name + "\" on another member");
    const auto replaced = await_replacement(ctx_, i);
    if (!replaced)
      ctx_.log("warning",
               "Failed to replace the replica " + i.name + ": " + replaced.error().detail);
    if (replaced) ++replaced_;
    return replaced.ok();
  }

  [[nodiscard]] bool is_live_candidate(const instance& i) const {
    return wants_live_move(*ctx_.server().local_view(), i) &&
           ctx_.drivers().processes->pid_of(i.head.id) != 0;
  }

  /// Returns how a move treats the instance if it is a running VM. With the mode "live-migrate", a
  /// VM that has `migration.stateful` either moves live or keeps running on this member. In all
  /// other cases, a VM that should move live but cannot is restarted, and the reason is recorded.
  [[nodiscard]] move_policy policy_for(const instance& i) const {
    if (!is_machine(i) || ctx_.drivers().processes->pid_of(i.head.id) == 0) return {};
    const bool asks_live =
        evacuation_mode_of(*ctx_.server().local_view(), i, mode_) == "live-migrate";
    if (!is_live_candidate(i)) return {false, asks_live ? "migration.stateful is not set" : ""};
    if (asks_live) return {true};
    const auto may = check_live_move(ctx_, i);
    return {false, may ? "" : may.error().detail};
  }

  void stop_or_move(const instance& listed) {
    if (has_given_up_) return;
    const auto step = step_of(listed);
    if (const auto usable = check_pools_answer(ctx_, listed, !step.target); !usable)
      return set_error(listed, usable.error().detail);
    if (is_replaced(listed, step)) return;
    auto policy = policy_for(listed);
    if (step.target) move_out(step, policy);
    auto i = current(step.instance);
    if (step.target && i && i->owner == self_ && is_live_candidate(*i) && !policy.is_live_only &&
        policy.restart_reason.empty()) {
      // A restart on another member is better than a stop on this member.
      policy.restart_reason = error_of(*i);
      move_out(step, policy);
      i = current(step.instance);
    }
    if (!i || i->owner != self_ || policy.is_live_only) return;
    if (keeps_running_ && step.must_move && step.was_running &&
        !has_tenant_fault(*ctx_.server().local_view(), *i))
      return give_up(*i);
    report_progress(operation_, "Stopping \"" + i->name + "\"");
    if (try_stateful_stop(*i)) return;
    if (const auto down = stop_for_move(ctx_, by_, *i, step.force); !down)
      set_error(*i, down.error().detail);
  }

  /// Ends the evacuation because the instance cannot move. Starts the instance again if its failed
  /// move has stopped it.
  void give_up(const instance& i) {
    has_given_up_ = true;
    stuck_.add(*ctx_.server().local_view(), i,
               error_of(i).empty() ? step_of(i).reason : error_of(i));
    const auto step = next_move_step(i, move_event::move_failed);
    if (step.action == move_action::start && ensure_running(ctx_, by_, i))
      ignore_error(edit_config(ctx_, by_, key_of(i), config_changes(step)),
                   "the restore of the member removes the key");
  }

  /// Returns whether the mode "stateful-stop" has stopped a VM. The reason for a failure becomes a
  /// warning.
  bool try_stateful_stop(const instance& i) {
    if (!is_machine(i) || ctx_.drivers().processes->pid_of(i.head.id) == 0 ||
        evacuation_mode_of(*ctx_.server().local_view(), i, mode_) != "stateful-stop")
      return false;
    const auto done = stop_with_memory(ctx_, by_, i);
    if (!done) set_error(i, "it was shut down instead. " + done.error().detail);
    return done.ok();
  }

  /// Moves the instance to its planned target, and tries other members if the move fails.
  void move_out(const evacuation_step& step, const move_policy& policy) {
    std::map<member_id, std::string> failed;
    for (auto i = current(step.instance);
         i && i->owner == self_ && failed.size() < targets_tried_max; i = current(step.instance)) {
      const auto s = ctx_.server().local_view();
      const auto planned = failed.empty() ? s->row<member>({}, {step.target.value}) : std::nullopt;
      const auto to = planned ? failover::planned_start{*planned, step.reason}
                              : plan_again(ctx_, *s, *i, failed);
      if (!to) return set_error(*i, to.error().detail);
      report_progress(operation_, "Migrating \"" + i->name + "\" to " + to->target.name);
      const auto origin =
          origin_on_leaving(*s, *i, s->row<member>({}, {self_.value}).value_or(member{}));
      const auto moved = relocate(
          ctx_, by_, *i, to->target, {{origin_key, origin}, {choice_key, to->reason}},
          ordered_.contains(i->head.id) ? start_after_move::later : start_after_move::at_once,
          policy);
      set_error(*i, moved ? "" : moved.error().detail);
      if (moved && !policy.restart_reason.empty()) restarted_.push(i->name);
      if (moved) return;
      failed[to->target.id()] = moved.error().detail;
      if (const auto now = current(step.instance); now && now->owner != self_)
        return start_on_another(step, std::move(failed));
    }
  }

  void start_moved(const instance& i) {
    report_progress(operation_, "Starting \"" + i.name + "\"");
    const auto started = start_on_new_owner(ctx_, by_, i);
    if (started) return;
    set_error(i, started.error().detail);
    start_on_another(step_of(i), {{i.owner, started.error().detail}});
  }

  /// Tries further members for an instance that has moved but does not start. If the instance
  /// starts nowhere, its record still says that it was running, so that `incus cluster restore`
  /// starts it on its original member.
  void start_on_another(const evacuation_step& step, std::map<member_id, std::string> failed) {
    for (auto i = current(step.instance); i && step.was_running; i = current(step.instance)) {
      const auto next = next_move_step(*i, move_event::start_failed);
      if (next.action != move_action::try_other_member) return set_error(*i, "");
      const auto marks = config_changes(next, {{origin_key, value_in(i->config, origin_key)}});
      if (const auto noted = edit_config(ctx_, by_, step.instance, marks); !noted)
        return set_error(*i, error_of(*i) + "; " + noted.error().detail);
      if (failed.size() >= targets_tried_max) return;
      apply_move_step(*i, next);
      const auto s = ctx_.server().local_view();
      const auto to = plan_again(ctx_, *s, *i, failed);
      const auto on = s->row<member>({}, {i->owner.value});
      if (!to || !on) return;
      auto moved = request_relocation(ctx_, by_, *i, *on, to->target.name);
      const auto kept = edit_config(ctx_, by_, step.instance, {{origin_key, marks.at(origin_key)}});
      if (moved) moved = kept;
      set_error(*i, moved ? "" : moved.error().detail);
      if (moved) return;
      failed[to->target.id()] = moved.error().detail;
    }
  }

  void warn(const instance& i, const std::string& why) {
    const auto raised =
        ctx_.submit(by_, raise_warning{warning_type::stopped_by_evacuation, self_, key_of(i),
                                       i.name + ": " + why, severity::moderate});
    if (!raised)
      ctx_.log("warning", "Instance " + i.name + " is stopped by the evacuation: " + why);
  }

  /// Returns the result of the evacuation, judged by the final state of each instance.
  evacuation_result read_result() {
    if (auto fresh = ctx_.server().wait_readable(); !fresh) return {false, fresh.error()};
    if (has_given_up_)
      return {false,
              fail(errc::refused,
                   ctx_.server().name() +
                       " stays in service, because these instances cannot move: " + stuck_.text())};
    const auto s = ctx_.server().local_view();
    instance_failures running;
    instance_failures unplaced;
    instance_failures down;
    std::size_t moved = 0;
    for (const auto& i : planned_instances()) {
      if (i.owner == self_) continue;
      ++moved;
      auto why = error_of(i);
      const bool is_up =
          i.status == instance_status::running || i.status == instance_status::frozen;
      if (is_up || !step_of(i).was_running || (why.empty() && intent_of(i) == power::stopped) ||
          (keeps_running_ && has_tenant_fault(*s, i)))
        continue;
      why = "on " + s->row<member>({}, {i.owner.value}).value_or(member{}).name + ": " +
            (why.empty() ? "it is not running" : why);
      down.add(*s, i, why);
      warn(i, why);
    }
    std::string stayed;
    const auto here = s->referring<instance>(by_id(table::member, self_));
    for (const auto& i : here) {
      const auto step = step_of(i);
      const auto why = error_of(i).empty() ? step.reason : error_of(i);
      stayed += (stayed.empty() ? ": " : ", ") + i.name;
      const bool is_skipped = !check_pools_answer(ctx_, i, !step.target);
      auto& processes = *ctx_.drivers().processes;
      if (is_skipped ? processes.has_processes(i.head.id) : processes.pid_of(i.head.id) != 0)
        running.add(*s, i, why);
      else if (step.must_move && !(keeps_running_ && has_tenant_fault(*s, i)))
        unplaced.add(*s, i, why);
      if (!why.empty() && !is_skipped) warn(i, why);
    }
    std::string restarted;
    for (const auto& one : restarted_.take()) restarted += (restarted.empty() ? "" : ", ") + one;
    report_progress(
        operation_,
        std::to_string(moved) + " moved" +
            (restarted.empty() ? "" : " (restarted, not live: " + restarted + ")") +
            (replaced_ == 0 ? "" : ", " + std::to_string(replaced_) + " replaced") +
            (here.empty() ? "" : ", " + std::to_string(here.size()) + " stopped" + stayed));
    const auto name = ctx_.server().name();
    if (!running.empty())
      return {false, fail(errc::refused,
                          name + " stays in service, because these instances did not stop: " +
                              running.text())};
    if (unplaced.empty() && down.empty()) return {};
    auto text = name + " is evacuated";
    if (!unplaced.empty())
      text += "; stopped there until it is restored, as no other member could take them: " +
              unplaced.text();
    if (!down.empty()) text += "; these instances have moved, and did not start: " + down.text();
    // Not errc::unavailable, because a retry would change nothing.
    return {true, fail(errc::refused, text)};
  }

  const context& ctx_;
  const caller& by_;
  node::operations::handle& operation_;
  member_id self_;
  std::string mode_;
  /// An instance that should move and cannot is left running, and ends the evacuation.
  bool keeps_running_;
  std::atomic<bool> has_given_up_ = false;
  instance_failures stuck_;
  std::map<object_id, evacuation_step> steps_;
  std::set<object_id> ordered_;
  storage::shared_map<object_id, std::string> errors_;
  std::atomic<std::size_t> replaced_ = 0;
  storage::channel<std::string>
      restarted_;  ///< names of the VMs that were to move live, and did not
};

}  // namespace

evacuation_result run_evacuation(const context& ctx, const caller& by, const evacuation_plan& plan,
                                 node::operations::handle& h) {
  return evacuation_run(ctx, by, plan, h).run();
}

}  // namespace muster::workflows

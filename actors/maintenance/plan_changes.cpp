#include "actors/maintenance/plan_changes.hpp"

#include "schemas/basic/quotes.hpp"

#include <algorithm>
#include <utility>

namespace muster::maintenance {

result<maintenance_plan> new_plan(const state_view& s, maintenance_plan wanted,
                                  const std::vector<std::string>& names) {
  if (const auto last = s.only<maintenance_plan>()) {
    if (!last->has_ended())
      return fail(errc::conflict, std::string("Another maintenance plan is in the state ") +
                                      label_of(last->state) +
                                      ": see muster maintain show, or run muster maintain cancel");
    wanted.head = last->head;
  }
  for (const auto& name : names)
    if (!s.find(table::member, {}, name))
      return fail(errc::not_found, "Cluster member " + in_quotes(name) + " not found");
  for (const auto& m : s.all<member>())
    if (names.empty() || std::ranges::count(names, m.name) != 0) wanted.pending.push_back(m.id());
  return wanted;
}

result<maintenance_plan> apply_action(const state_view& s, const std::string& action) {
  if (action != "pause" && action != "resume" && action != "cancel")
    return fail(errc::bad_request,
                "Unknown action " + in_quotes(action) + ": use pause, resume or cancel");
  auto plan = s.only<maintenance_plan>();
  if (!plan || plan->has_ended())
    return fail(errc::bad_request, "Cannot " + action + " the maintenance: no plan is in progress");
  if (action == "pause" && plan->state == maintenance_state::failed)
    return fail(errc::bad_request,
                "Cannot pause the maintenance, because it has failed: resume or cancel it");
  plan->state = action == "pause"    ? maintenance_state::paused
                : action == "resume" ? maintenance_state::running
                                     : maintenance_state::cancelled;
  plan->message = plan->output = "";
  return *std::move(plan);
}

maintenance_plan with_next_turn(const state_view& s, maintenance_plan plan, member_id leader,
                                const std::set<member_id>& online) {
  std::erase_if(plan.pending, [&](member_id id) { return !s.row<member>({}, {id.value}); });
  plan.turn = {};
  plan.message.clear();
  const auto next = std::ranges::min_element(plan.pending, {}, [&](member_id id) {
    return std::pair(id == leader, !online.contains(id));
  });
  if (next == plan.pending.end()) {
    plan.state = maintenance_state::completed;
  } else {
    plan.turn.on = *next;
    plan.pending.erase(next);
  }
  return plan;
}

maintenance_plan with_step_done(maintenance_plan plan) {
  plan.message.clear();
  if (plan.turn.step == maintenance_step::last)
    plan.done.push_back(std::exchange(plan.turn, {}).on);
  else
    plan.turn.step = static_cast<maintenance_step>(static_cast<int>(plan.turn.step) + 1);
  return plan;
}

maintenance_plan with_failure(const state_view& s, maintenance_plan plan, const std::string& why) {
  plan.state = maintenance_state::failed;
  plan.message = std::string("The step ") + in_quotes(label_of(plan.turn.step)) + " failed on " +
                 s.row<member>({}, {plan.turn.on.value}).value_or(member{}).name + ": " + why;
  return plan;
}

}  // namespace muster::maintenance

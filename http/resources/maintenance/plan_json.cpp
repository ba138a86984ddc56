#include "http/resources/maintenance/plan_json.hpp"

namespace muster::http {

void write_plan_progress(json_writer& w, const state_view& s, const maintenance_plan& plan) {
  const auto names_of = [&](const std::vector<member_id>& ids) {
    std::vector<std::string> names;
    for (const auto id : ids)
      if (const auto m = s.row<member>({}, {id.value})) names.push_back(m->name);
    return names;
  };
  const auto current = s.row<member>({}, {plan.turn.on.value}).value_or(member{});
  w.field("id", plan.uuid).field("state", label_of(plan.state)).field("message", plan.message);
  w.field("member", current.name).field("step", plan.turn.on ? label_of(plan.turn.step) : "");
  w.field("member_evacuated",
          current.state == member_state::evacuated || current.state == member_state::evacuating);
  w.field("done", names_of(plan.done)).field("pending", names_of(plan.pending));
}

}  // namespace muster::http

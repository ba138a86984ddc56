#include "actors/state/cluster/maintenance.hpp"

#include "actors/state/handlers.hpp"
#include "actors/state/spreads/warnings.hpp"
#include "schemas/problems/warning_types.hpp"

namespace muster::state {

outcome store_maintenance_plan(transaction& tx, const requestor& who, maintenance_plan plan) {
  const auto old = tx.only<maintenance_plan>().value_or(maintenance_plan{});
  if (old.head.modified != plan.head.modified)
    return refuse(errc::changed, "The maintenance plan has changed meanwhile");
  plan.head.id = {1};
  tx.put(plan);
  if (old.uuid == plan.uuid && old.state == plan.state && old.turn.on == plan.turn.on &&
      old.turn.step == plan.turn.step)
    return done();
  event e;
  e.action = "cluster-maintenance-updated";
  e.source = "/1.0/cluster";
  e.context = {{"state", label_of(plan.state)}};
  if (const auto on = tx.row<member>({}, {plan.turn.on.value}))
    e.context.insert({{"member", on->name}, {"step", label_of(plan.turn.step)}});
  e.who = who;
  tx.emit(std::move(e));
  if (plan.state == maintenance_state::failed)
    raise(tx, {warning_type::maintenance_failed,
               {},
               {},
               plan.message + ". See: muster maintain show",
               severity::high});
  else
    settle(tx, warning_type::maintenance_failed, {}, {});
  return done();
}

}  // namespace muster::state

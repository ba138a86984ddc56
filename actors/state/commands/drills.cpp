#include "actors/state/commands/drills.hpp"

#include "actors/state/handlers.hpp"
#include "actors/state/lifecycle.hpp"
#include "actors/state/spreads/warnings.hpp"

namespace muster::state {

outcome store_drill_result(transaction& tx, const requestor& who, drill_result row) {
  const auto of = tx.referring<instance>(by_id(table::instance, object_id{row.head.project.value}));
  if (of.empty()) return refuse(errc::not_found, "Instance not found");
  row.head.id = drill_result::id_of(row.kind);
  if (const auto old = tx.row<drill_result>(row.head.project, row.head.id)) {
    row.head = old->head;
    row.passed_ms = old->passed_ms;
  }
  const auto* type =
      row.kind == drill_kind::failover ? failover_drill_failed : restore_drill_failed;
  if (row.outcome == drill_outcome::failed)
    raise(tx, {type, {}, key_of(of.front()), row.reason, severity::high});
  if (row.outcome == drill_outcome::passed) {
    row.passed_ms = tx.stamp_ms();
    settle(tx, type, {}, key_of(of.front()));
  }
  tx.put(row);
  emit_for(tx, who, of.front(), "rehearsed",
           {{"kind", label_of(row.kind)}, {"outcome", label_of(row.outcome)}});
  return done();
}

}  // namespace muster::state

#include "actors/state/commands/drills.hpp"

#include "actors/state/handlers.hpp"
#include "actors/state/lifecycle.hpp"
#include "actors/state/spreads/warnings.hpp"
#include "schemas/drill_keys.hpp"
#include "schemas/features.hpp"
#include "schemas/problems/warning_types.hpp"

namespace muster::state {

namespace {

const char* warning_type_of(drill_kind kind) {
  return kind == drill_kind::failover ? warning_type::failover_drill_failed
                                      : warning_type::restore_drill_failed;
}

std::vector<instance> instance_of_drill(const state_view& s, const drill_result& r) {
  return s.referring<instance>(by_id(table::instance, object_id{r.head.project.value}));
}

/// The drills of all vaults share one warning, which stays open until all have passed.
void resolve_if_all_passed(transaction& tx, const instance& i, drill_kind kind) {
  for (const auto& r : tx.all<drill_result>(project_id{i.head.id.value}))
    if (r.kind == kind && r.outcome != drill_outcome::passed) return;
  settle(tx, warning_type_of(kind), {}, key_of(i));
}

}  // namespace

outcome erase_drill_result(transaction& tx, const drill_result& row) {
  tx.erase(key_of(row));
  for (const auto& i : instance_of_drill(tx, row)) resolve_if_all_passed(tx, i, row.kind);
  return done();
}

outcome store_drill_result(transaction& tx, const requestor& who, drill_result row) {
  const auto of = instance_of_drill(tx, row);
  if (of.empty()) return refuse(errc::not_found, "Instance not found");

  if (const auto old = tx.row<drill_result>(row.head.project, row.head.id)) {
    row.head = old->head;
    row.passed_ms = old->passed_ms;
  }
  if (!supports(tx.level(), feature::problem_records)) row.needs_operator = false;
  const auto from = tx.row<vault>({}, drilled_vault(row));
  if (row.outcome == drill_outcome::failed)
    raise(tx, {warning_type_of(row.kind),
               {},
               key_of(of.front()),
               (from ? "vault " + from->name + ": " : "") + row.reason,
               severity::high,
               row.needs_operator});
  if (row.outcome == drill_outcome::passed) row.passed_ms = tx.stamp_ms();
  tx.put(row);
  resolve_if_all_passed(tx, of.front(), row.kind);
  emit_for(tx, who, of.front(), "rehearsed",
           {{"kind", label_of(row.kind)}, {"outcome", label_of(row.outcome)}});
  return done();
}

}  // namespace muster::state

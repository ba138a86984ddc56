#include "actors/state/cluster/maintenance.hpp"
#include "actors/state/cluster/pending_failovers.hpp"
#include "actors/state/commands/drills.hpp"
#include "actors/state/handlers.hpp"

/// Commands with which members record what they have observed or done outside of the cluster state.
namespace muster::state {

outcome handle(transaction& tx, const requestor&, const record_events& b) {
  for (const auto& row : b.events)
    if (const auto* e = std::get_if<event>(&row)) tx.emit(*e);
  return done();
}

outcome handle(transaction& tx, const requestor& who, const store_progress& b) {
  if (const auto* drill = std::get_if<drill_result>(&b.value))
    return store_drill_result(tx, who, *drill);
  if (const auto* plan = std::get_if<maintenance_plan>(&b.value))
    return store_maintenance_plan(tx, who, *plan);
  if (const auto* pending = std::get_if<pending_failover>(&b.value)) {
    const auto old = tx.row<pending_failover>({}, pending->head.id);
    if (!old || old->head.modified != pending->head.modified)
      return refuse(errc::changed, "The failover has advanced meanwhile");
    put_pending_failover(tx, *pending);
    return done();
  }
  auto row = b.value;
  const auto where = table_of(row);
  const bool is_single = where == table::oidc_provider || where == table::acme_state;
  if (is_single) head_of(row).id = {1};
  const auto old = tx.get(key_of(row));
  if (!is_single && (where != table::delivery_cursor || !old))
    return refuse(errc::not_found, "Logging target not found");
  if (old && head_of(*old).modified != head_of(row).modified)
    return refuse(errc::changed, "Another member has changed the record meanwhile");
  tx.put(std::move(row));
  return done();
}

}  // namespace muster::state

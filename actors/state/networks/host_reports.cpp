#include "actors/state/commands/handlers.hpp"

namespace muster::state {

outcome handle(transaction& tx, const requestor&, const report_host& b) {
  const auto* reported = std::get_if<host_report>(&b.value);
  if (!reported) return refuse(errc::bad_request, "The command does not contain a host report");
  if (!tx.row<member>({}, reported->head.id))
    return refuse(errc::not_found, "Cluster member not found");
  auto next = *reported;
  next.head = tx.row<host_report>({}, reported->head.id).value_or(host_report{}).head;
  next.head.id = reported->head.id;
  tx.put(next);
  return done(next.head.id);
}

}  // namespace muster::state

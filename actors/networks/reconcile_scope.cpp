#include "actors/networks/reconcile_scope.hpp"

#include "schemas/basic/units.hpp"

namespace muster::networks {

std::string query_of(const reconcile_scope& scope) {
  if (scope.is_everything || scope.ids.size() != 1) return {};
  return "?scope=" + std::to_string(*scope.ids.begin()) + "&zones=" + (scope.has_zones ? "1" : "0");
}

reconcile_scope scope_in_query(std::string_view project, std::string_view zones) {
  const auto id = units::number(project);
  return id ? reconcile_scope::of({*id}, zones != "0") : reconcile_scope{};
}

std::optional<reconcile_scope> scope_of(const row_changes& changes) {
  // Changes to these tables affect all networks. That includes forwards, because a forward at a
  // member's address is an exception to the isolation of every network.
  for (const auto where :
       {table::cluster, table::server_config, table::member, table::member_standing,
        table::host_report, table::project, table::profile, table::network, table::leftover,
        table::network_forward, table::load_balancer})
    if (touches(changes, where)) return reconcile_scope{};
  reconcile_scope scope{false, {}, false};
  for (const auto where : {table::instance, table::network_lease, table::network_zone,
                           table::zone_record, table::network_acl, table::address_set}) {
    // In the key of an address lease, the field `project` holds the id of the lease's network.
    for (auto at = changes.rows.lower_bound({where, {}, {}});
         at != changes.rows.end() && at->first.where == where; ++at)
      scope.ids.insert(at->first.project.value);
    if (where == table::zone_record) scope.has_zones = !scope.ids.empty();
  }
  return scope.ids.empty() ? std::nullopt : std::optional(scope);
}

}  // namespace muster::networks

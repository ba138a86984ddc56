#include "actors/state/networks/isolation.hpp"

#include "actors/state/restrictions/principal.hpp"
#include "actors/state/restrictions/restrictions.hpp"
#include "actors/state/spreads/warning_scope.hpp"
#include "actors/state/spreads/warnings.hpp"
#include "schemas/basic/quotes.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/features.hpp"
#include "schemas/net/network_config.hpp"
#include "schemas/network_kinds.hpp"
#include "schemas/problems/warning_types.hpp"

namespace muster::state {

isolation isolation_of(const state_view& s, const network& on) {
  const auto is_on = units::flag(value_in(on.config, net::isolation_key));
  const bool is_new = !on.predates_isolation && supports(s, feature::network_isolation);
  if (!is_on.value_or(is_new)) return isolation::nobody;
  if (!on.head.project) return isolation::restricted_projects;
  const auto owner = s.row<project>({}, {on.head.project.value});
  return is_on.has_value() || (owner && is_restricted(*owner)) ? isolation::everybody
                                                               : isolation::nobody;
}

status check_isolation_change(const state_view& s, const requestor& who, const network* old,
                              const network& next) {
  const auto value = value_in(next.config, net::isolation_key);
  const auto before = old ? value_in(old->config, net::isolation_key) : std::string{};
  const bool is_weaker = value.empty() ? units::is_true(before) : !units::is_true(value);
  if (value == before || !is_weaker || !is_restricted_client(s, who)) return ok();
  return fail(errc::forbidden, "A restricted client cannot turn off " +
                                   std::string(net::isolation_key) + " of network " +
                                   in_quotes(next.name) + ": ask the operator");
}

void update_isolation_warning(transaction& tx, const network& row) {
  if (!row.predates_isolation) return;
  if (!value_in(row.config, net::isolation_key).empty())
    return settle(tx, warning_type::network_not_isolated, {}, key_of(row));
  if (is_raised(tx, warning_type::network_not_isolated, {}, key_of(row))) return;
  raise(tx, {warning_type::network_not_isolated,
             {},
             key_of(row),
             "Instances of restricted projects on network " + in_quotes(row.name) +
                 " can reach the members' services and other projects' networks, because an "
                 "earlier release created the network. Set security.isolation to true or false",
             severity::low});
}

void mark_networks_without_isolation(transaction& tx) {
  for (auto row : tx.all<network>()) {
    if (!kind_of_network(row.type).has_dhcp_and_dns) continue;
    row.predates_isolation = true;
    tx.put(row);
    update_isolation_warning(tx, row);
  }
}

}  // namespace muster::state

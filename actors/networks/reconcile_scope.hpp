#pragma once
#include "schemas/row_changes.hpp"

#include <set>

namespace muster::networks {

/// The networks that a change can affect. The host's settings and the networks that belong to no
/// project are always included. So a tenant's request waits for those and for the tenant's own
/// networks, but never for another tenant's networks.
struct reconcile_scope {
  bool is_everything = true;
  std::set<std::uint64_t> ids{};  ///< ids of the affected projects and networks
  bool has_zones = true;

  static reconcile_scope of(project_id project, bool with_zones) {
    return {false, {project.value}, with_zones};
  }
  [[nodiscard]] bool includes(const row_key& network) const {
    return is_everything || !network.project || ids.contains(network.project.value) ||
           ids.contains(network.id.value);
  }
};

/// Returns the URL query that asks another member to reconcile either the networks that one project
/// can affect, or all networks. Members that run an earlier release ignore the query.
std::string query_of(const reconcile_scope& scope);
/// Parses the query parameters "scope" and "zones" into a scope.
reconcile_scope scope_in_query(std::string_view project, std::string_view zones);

/// Returns the scope that the changes affect, or nothing if they affect no network.
std::optional<reconcile_scope> scope_of(const row_changes& changes);

}  // namespace muster::networks

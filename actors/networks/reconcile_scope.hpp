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
  void add(const reconcile_scope& other) {
    is_everything = is_everything || other.is_everything;
    has_zones = has_zones || other.has_zones;
    ids.insert(other.ids.begin(), other.ids.end());
  }
  [[nodiscard]] bool includes(const row_key& network) const {
    return is_everything || !network.project || ids.contains(network.project.value) ||
           ids.contains(network.id.value);
  }
};

}  // namespace muster::networks

#include "actors/state/spreads/warning_scope.hpp"

#include "actors/state/restrictions/restrictions.hpp"
#include "actors/state/spreads/warnings.hpp"
#include "schemas/problems/warning_types.hpp"
#include "schemas/projects.hpp"

#include <algorithm>

namespace muster::state {

namespace {

constexpr std::string_view advisory_warning_types[]{
    warning_type::network_not_isolated, warning_type::too_few_voters,
    "Image could not be updated",       "Import left out templates",
    "Import or copy left out files",    "Vault for part of the cluster holds all its secrets"};

/// The types of warnings whose cause lies in the object that the warning is about: in its
/// configuration, or in the programs that it runs.
constexpr std::string_view workload_warning_types[]{"Application container ends by itself",
                                                    "Application container is unhealthy",
                                                    "Application is not as its profile says",
                                                    "Failed to autostart instance",
                                                    warning_type::failover_impossible,
                                                    warning_type::failover_drill_failed,
                                                    warning_type::restore_drill_failed,
                                                    "Load balancer backend names no application",
                                                    "Network zones are not answered",
                                                    "Scheduled snapshot finds no name",
                                                    "Scheduled snapshot of a storage volume waits",
                                                    "Storage pool does not hold sizes"};

template <class Types>
bool has_warning_type(const Types& types, std::string_view type) {
  return std::find(std::begin(types), std::end(types), type) != std::end(types);
}

}  // namespace

bool is_advisory(std::string_view type) { return has_warning_type(advisory_warning_types, type); }

std::string project_of_warning(const state_view& s, const warning& w) {
  auto key = w.about;
  if (const auto row = s.get(key); row && parent_of(*row).id) key = parent_of(*row);
  if (key.where == table::network && !key.project) return std::string(default_project);
  return project_name(s, key.project);
}

bool affects_cluster_health(const state_view& s, const warning& w) {
  if (is_advisory(w.type)) return false;
  if (!has_warning_type(workload_warning_types, w.type)) return true;
  const auto in = s.by_name<project>({}, project_of_warning(s, w));
  return !in || !is_restricted(*in);
}

}  // namespace muster::state

#pragma once
#include "schemas/state_view.hpp"

/// Whom a warning concerns. Apply uses `project_of_warning` for the warning's events. Pure.
namespace muster::state {

/// Type of the advisory warning about a network that tenants' traffic is not isolated on.
inline constexpr const char* network_not_isolated = "Network is not isolated";
inline constexpr const char* failover_impossible = "Instance cannot fail over";
inline constexpr const char* too_few_voters = "Failover needs three voters";  ///< advisory

/// Returns whether warnings of this type recommend a setting and report no fault.
bool is_advisory(std::string_view type);
/// Returns the name of the project of a warning's object. It is empty for the server's own objects.
std::string project_of_warning(const state_view& s, const warning& w);
/// Returns whether an open warning makes the cluster degraded. Advisory warnings do not, nor do
/// faults that a restricted project causes with its own workloads.
bool affects_cluster_health(const state_view& s, const warning& w);

}  // namespace muster::state

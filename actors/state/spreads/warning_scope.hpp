#pragma once
#include "schemas/state_view.hpp"

/// Decides which project a warning concerns, and whether the warning affects the cluster's health.
/// The state machine uses `project_of_warning` for the warning's events. Does no I/O.
namespace muster::state {

/// Returns whether warnings of this type recommend a setting and report no fault.
bool is_advisory(std::string_view type);
/// Returns the name of the project that a warning's object belongs to; empty for the server's own
/// objects.
std::string project_of_warning(const state_view& s, const warning& w);
/// Returns whether an open warning makes the cluster degraded. Advisory warnings do not, nor do
/// faults that a restricted project causes with its own workloads.
bool affects_cluster_health(const state_view& s, const warning& w);

}  // namespace muster::state

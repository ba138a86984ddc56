#pragma once
#include "actors/workflows/context.hpp"

/// Replaces an application's replica in place: the successor gets a new name, configuration and
/// root disk, but continues the instance record. The copies of its volumes on other members belong
/// to that record, so they stay usable throughout the update, and the next sync is incremental.
namespace muster::workflows {

/// Returns an unused name for a new replica of the application.
std::string new_replica_name(const profile& application);
/// Returns whether the successor from the revision `from` should replace the replica in place.
/// @param latest the revision that records where the application's data is
bool is_replaced_in_place(const state_view& s, const profile& application,
                          const application_revision& from, const application_revision& latest,
                          const instance& replica);
/// On the replica's member: stops the replica, replaces it by the successor that
/// `replica_successor_key` names, and starts the successor.
status replace_in_place(const context& ctx, const caller& by, const instance& replica);

}  // namespace muster::workflows

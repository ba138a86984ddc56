#pragma once
#include "actors/workflows/context.hpp"

namespace muster::maintenance {

/// Waits for the starts of protected instances that are under way on this member. Returns false if
/// one has not ended within half a minute.
bool await_pending_starts(const workflows::context& ctx);
/// Syncs the replicas of this member's stopped instances before a shutdown. Returns the instances
/// that have replicas, and whose sync has failed or has not ended within a minute. Blocks.
std::set<object_id> sync_stopped_instances(const workflows::context& ctx,
                                           const std::vector<instance>& all);

}  // namespace muster::maintenance

#pragma once
#include "actors/state/transaction.hpp"
#include "schemas/attached_volumes.hpp"

namespace muster::state {

constexpr const char* promotion_awaited = "Instance awaits the promotion of a replica";

/// When a member is removed, keeps those of its instances that have replicas in the cluster state,
/// together with their volumes, and raises a warning for each instance. See `awaits_promotion`.
/// Returns the names of these instances, separated by commas.
std::string keep_replicated_instances(transaction& tx, const member& gone);

}  // namespace muster::state

#pragma once
#include "actors/state/transaction.hpp"

namespace muster::state {

constexpr const char* promotion_awaited = "Instance awaits the promotion of a replica";

/// Keeps the records of a removed member's instances that have replicas, with their volumes, and
/// raises a warning for each instance. See `awaits_promotion`. Returns the names of these
/// instances, separated by commas.
std::string keep_replicated_instances(transaction& tx, const member& gone);

}  // namespace muster::state

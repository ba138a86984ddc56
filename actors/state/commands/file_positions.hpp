#pragma once
#include "actors/state/transaction.hpp"

namespace muster::state {

/// Keeps the record of a volume whose files are gone, and raises a warning.
/// @param cause the first sentence of the warning
void mark_volume_lost(transaction& tx, const volume& v, const std::string& cause);
/// Releases an instance or volume that is about to get other files, and resolves its warnings.
void forget_file_fault(transaction& tx, const object& row);
/// Advances the positions of the replicated volumes that leave an instance, because no sync will
/// compare them with their replicas again. A volume whose replica is known to be newer is held.
/// @param next the changed instance, or null if the instance is deleted
void advance_detached_volumes(transaction& tx, const instance& old, const instance* next);
/// Returns whether an instance is held and does not run, so that a replica may take its place.
bool may_yield_to_replica(const state_view& s, const instance& i);

}  // namespace muster::state

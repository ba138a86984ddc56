#pragma once
#include "actors/state/transaction.hpp"

namespace muster::state {

/// Removes `adopted_unused_key` from an instance that runs or is about to, and from its volumes.
/// The caller stores the instance.
void record_first_use(transaction& tx, instance& running);
/// Removes `adopted_unused_key` from the volumes that a stored profile attaches to running
/// instances.
void record_first_use(transaction& tx, const profile& changed);

}  // namespace muster::state

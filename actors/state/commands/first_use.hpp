#pragma once
#include "actors/state/transaction.hpp"

namespace muster::state {

/// Records that an adopted instance is in use: removes `adopted_unused_key` from the instance,
/// which runs or is about to, and from its volumes. The caller stores the instance.
void record_first_use(transaction& tx, instance& running);
/// Records that adopted volumes are in use: removes `adopted_unused_key` from the volumes that the
/// changed profile attaches to running instances.
void record_first_use(transaction& tx, const profile& changed);

}  // namespace muster::state

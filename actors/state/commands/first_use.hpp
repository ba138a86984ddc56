#pragma once
#include "actors/state/transaction.hpp"

namespace muster::state {

/// Removes `adopted_unused_key` from an instance that runs or is about to, and from its volumes.
/// The caller stores the instance.
void note_first_use(transaction& tx, instance& running);

}  // namespace muster::state

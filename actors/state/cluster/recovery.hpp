#pragma once
#include "actors/state/transaction.hpp"

namespace muster::state {

/// Skips the ids that the lost part of the cluster's history may have given out.
void skip_object_ids(transaction& tx);

}  // namespace muster::state

#pragma once
#include "actors/state/transaction.hpp"

namespace muster::state {

/// Replaces the snapshots of an instance or volume. Rows of `next` with an unknown id are added.
void replace_snapshots(transaction& tx, const object& of, std::vector<object> next);

}  // namespace muster::state

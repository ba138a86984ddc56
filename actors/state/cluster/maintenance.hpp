#pragma once
#include "actors/state/transaction.hpp"

namespace muster::state {

/// Stores the plan unless it has changed since `head.modified`. Emits an event for each new state
/// or step, and keeps a warning open while the plan has failed.
outcome store_maintenance_plan(transaction& tx, const requestor& who, maintenance_plan plan);

}  // namespace muster::state

#pragma once
#include "actors/state/transaction.hpp"

namespace muster::state {

/// Stores the result of a drill, and raises or resolves its warning.
outcome store_drill_result(transaction& tx, const requestor& who, drill_result row);
/// Erases a result, and resolves its warning.
outcome erase_drill_result(transaction& tx, const drill_result& row);

}  // namespace muster::state

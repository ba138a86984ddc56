#pragma once
#include "actors/state/transaction.hpp"

#include <set>

namespace muster::state {

inline constexpr const char* problem_opened = "problem-opened";
inline constexpr const char* problem_resolved = "problem-resolved";

/// Returns each NAME for which the server configuration has a key `logging.NAME.*`.
std::set<std::string> logging_target_names(const string_map& config);
/// Starts each new logging target at the end of the event history, and forgets removed targets.
void update_delivery_cursors(transaction& tx, const string_map& config);

}  // namespace muster::state

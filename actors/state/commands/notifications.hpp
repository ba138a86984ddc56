#pragma once
#include "actors/state/transaction.hpp"

#include <set>

namespace muster::state {

inline constexpr const char* problem_opened = "problem-opened";
inline constexpr const char* problem_resolved = "problem-resolved";

/// Returns each NAME for which the server configuration has a key `logging.NAME.*`.
std::set<std::string> logging_target_names(const string_map& config);
/// Starts each new logging target at the end of the event history, and forgets removed targets.
/// A target that replaces another one with the same address was renamed, and keeps its position.
void update_delivery_cursors(transaction& tx, const string_map& before, const string_map& config);
/// Updates the keys `logging.NAME.lifecycle.projects` for a renamed project.
void rename_project_in_targets(transaction& tx, std::string_view old_name, const std::string& name);

}  // namespace muster::state

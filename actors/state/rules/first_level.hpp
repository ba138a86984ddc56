#pragma once
#include "actors/state/rules.hpp"

/// The state machine's rules as they were in muster's first release. During an upgrade from that
/// release, all members apply these rules until the last member is upgraded, so that all members
/// produce the same records and refusals in the same order.
namespace muster::state {

/// Returns the rules that apply to a table in a cluster with this format level.
const table_rules& rules_at(std::uint32_t level, table where);

/// Returns whether the first release accepts the name.
bool was_valid_name(std::string_view name);

}  // namespace muster::state

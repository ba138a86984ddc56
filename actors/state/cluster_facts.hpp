#pragma once
#include "schemas/cluster_facts.hpp"
#include "schemas/row_changes.hpp"
#include "schemas/state_view.hpp"

#include <chrono>

namespace muster::state {

cluster_facts facts_of(const state_view& state);
/// Whether rows that `facts_of` reads are among them.
bool decides_facts(const row_changes& changes);

}  // namespace muster::state

#pragma once
#include "actors/state/rules.hpp"

namespace muster::state {

table_rules vault_rules();

}  // namespace muster::state

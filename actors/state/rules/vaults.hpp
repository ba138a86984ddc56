#pragma once
#include "actors/state/rules.hpp"
#include "actors/state/transaction.hpp"

namespace muster::state {

table_rules vault_rules();
/// Keeps an instance, a profile or a project in the vaults that select it, after it has got another
/// name or project.
void follow_in_vaults(transaction& tx, const object& before, const object& after);

}  // namespace muster::state

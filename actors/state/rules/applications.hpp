#pragma once
#include "actors/state/transaction.hpp"

/// The state machine's rules for applications: storing their revisions, and keeping references to
/// them valid.
namespace muster::state {

/// Points the load balancer backends that name the profile at its new name. Call it before the
/// profile is renamed.
void rename_in_backends(transaction& tx, const profile& before, const std::string& name);

}  // namespace muster::state

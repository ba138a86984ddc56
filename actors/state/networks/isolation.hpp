#pragma once
#include "actors/state/transaction.hpp"

/// Which instances are kept away from the members' services and from other projects' networks.
/// Pure.
namespace muster::state {

enum class isolation : unsigned char { nobody, restricted_projects, everybody };
isolation isolation_of(const state_view& s, const network& on);

/// Only an unrestricted client may weaken the isolation of a network. @errors errc::forbidden
status check_isolation_change(const state_view& s, const requestor& who, const network* old,
                              const network& next);
/// Raises or settles the warning of a network that was created below level 11.
void update_isolation_warning(transaction& tx, const network& row);
/// Marks the existing networks when the cluster begins to act at level 11, so that they keep their
/// reachability.
void mark_networks_without_isolation(transaction& tx);

}  // namespace muster::state

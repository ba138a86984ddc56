#pragma once
#include "actors/state/transaction.hpp"

/// Decides which instances are isolated from the members' services and from other projects'
/// networks. Does no I/O.
namespace muster::state {

enum class isolation : unsigned char { nobody, restricted_projects, everybody };
isolation isolation_of(const state_view& s, const network& on);

/// Checks that only an unrestricted client weakens the isolation of a network.
/// @errors errc::forbidden
status check_isolation_change(const state_view& s, const requestor& who, const network* old,
                              const network& next);
/// Raises or resolves the "Network is not isolated" warning of a network that was created below
/// level 11.
void update_isolation_warning(transaction& tx, const network& row);
/// Marks the existing networks as predating isolation when the cluster reaches level 11, so that
/// their instances can still reach the same destinations.
void mark_networks_without_isolation(transaction& tx);

}  // namespace muster::state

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
/// Raises or resolves the "Network is not isolated" warning of a network that was created while the
/// cluster's format level was below 11.
void update_isolation_warning(transaction& tx, const network& row);
/// When the cluster's format level reaches 11, marks the existing networks as not isolated, so that
/// their instances can still reach the same destinations as before.
void mark_networks_without_isolation(transaction& tx);

}  // namespace muster::state

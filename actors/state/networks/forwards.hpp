#pragma once
#include "actors/state/rules.hpp"

/// Validation of network forwards and load balancers, which lead external addresses to instances.
/// Does no I/O.
namespace muster::state {

table_rules forward_rules();
table_rules balancer_rules();

/// Checks that the targets of forwards and load balancers stay within a network's new subnet.
/// @errors errc::bad_request
status check_targets_within(const state_view& s, const network& next);

}  // namespace muster::state

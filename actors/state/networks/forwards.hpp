#pragma once
#include "actors/state/rules/rules.hpp"

/// External addresses that lead to instances: network forwards, and load balancers with several
/// instances behind a port. Pure.
namespace muster::state {

table_rules forward_rules();
table_rules balancer_rules();

/// Checks that the targets of forwards and load balancers stay within a network's new subnet.
/// @errors errc::bad_request
status check_targets_within(const state_view& s, const network& next);

}  // namespace muster::state

#pragma once
#include "schemas/basic/ip_text.hpp"
#include "schemas/state_view.hpp"

namespace muster::state {

/// Returns whether `restricted.networks.subnets` lets the project use these external addresses.
bool may_use_external_addresses(const project& p, const ip_text::span& range);

/// Returns whether a network or interface name refers to the same object in both projects. Projects
/// can have networks of their own.
bool refer_to_same_network(const state_view& s, project_id one, project_id other,
                           std::string_view link);

/// Checks that the objects a network refers to exist, and that the addresses it serves stay within
/// its subnet. Does no I/O.
/// @param old null if the network is new
/// @errors errc::bad_request
status check_network(const state_view& s, const network* old, const network& next);

}  // namespace muster::state

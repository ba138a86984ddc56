#pragma once
#include "schemas/state_view.hpp"

#include <chrono>

/// Decides which member is the gateway of an uplink network. Does no I/O.
namespace muster::networks {

/// The time since the leader last heard from each online member.
using member_silences = std::map<member_id, std::chrono::milliseconds>;

/// Returns the name of the host interface that leads to the uplink; empty if the member has none.
std::string uplink_parent(const network& uplink, member_id on);

/// Returns the members that have a parent interface and, if any member has it, the role
/// ovn-chassis.
std::vector<member> gateway_candidates(const state_view& s, const network& uplink);

/// Returns the best gateway; unset if no member can be the gateway. The current gateway stays
/// unless another member is better, because each change interrupts the traffic.
member_id choose_gateway(const state_view& s, const network& uplink,
                         const member_silences& silences);

}  // namespace muster::networks

#pragma once
#include "actors/networks/rules/network_model.hpp"

/// The firewall of an overlay network's router on one member. Does no I/O.
///
/// The sender's member evaluates egress rules, the receiver's member ingress rules, and a member in
/// between only routes. The low half of a connection's mark records which version of the rules has
/// allowed it, so that changed rules also apply to open connections.
namespace muster::networks {

/// Returns the commands that create the table "inet muster".
std::string router_rules(const network_model& model);

}  // namespace muster::networks

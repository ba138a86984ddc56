#pragma once
#include "actors/networks/rules/network_model.hpp"

/// Rules for forwards, load balancers and isolation, for both types of network. Pure.
namespace muster::networks {

/// Returns the rules of a nat chain that lead the ports, then all other traffic, to their targets.
/// @param match begins each rule; empty in a chain that sees only the listen address
std::string translation_rules(const state::published_address& published, const std::string& match);
/// Returns rules that end in `statement` for the named ports of the listen address.
std::string port_rules(const state::published_address& published, const std::string& statement);
/// Returns rules that end in `verdict` for packets to protected addresses, and in `return` for
/// others.
std::string isolation_rules(const protected_addresses& protect, const std::string& verdict);

/// Returns the targets that a connection to the port may have now; empty if the port has none.
std::vector<state::port_target> targets_for(const state::published_address& published,
                                            std::optional<net::transport> protocol, unsigned port);

}  // namespace muster::networks

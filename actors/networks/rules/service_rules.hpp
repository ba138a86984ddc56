#pragma once
#include "actors/networks/rules/network_model.hpp"

/// Rules for forwards, load balancers and isolation, for both types of network. Pure.
namespace muster::networks {

/// Rules of a nat chain that lead the ports, then all other traffic, to their targets.
/// @param match begins each rule; empty in a chain that sees only the listen address
std::string translation_rules(const state::published_address& published, const std::string& match);
/// Rules that end in `statement` for the named ports of the listen address.
std::string port_rules(const state::published_address& published, const std::string& statement);
/// Rules that end in `verdict` for packets to protected addresses, and return for all others.
std::string isolation_rules(const protected_addresses& protect, const std::string& verdict);

/// The targets that a connection to the port may have now; empty if the port leads nowhere.
std::vector<state::port_target> targets_for(const state::published_address& published,
                                            std::optional<net::transport> protocol, unsigned port);

}  // namespace muster::networks

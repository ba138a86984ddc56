#pragma once
#include "actors/networks/rules/network_model.hpp"

/// Generates nftables rules for forwards, load balancers and isolation, on bridges and overlay
/// networks. Does no I/O.
namespace muster::networks {

/// Returns the rules of a nat chain that redirect the listed ports to their targets, and all other
/// traffic to the default target.
/// @param match begins each rule; empty in a chain that sees only the listen address
std::string translation_rules(const state::published_address& published, const std::string& match);
/// Returns rules that apply `statement` to packets for the listed ports of the listen address.
std::string port_rules(const state::published_address& published, const std::string& statement);
/// Returns rules that apply `verdict` to packets for protected addresses. Packets for the exempted
/// ports return to the calling chain.
std::string isolation_rules(const protected_addresses& protect, const std::string& verdict);

/// Returns the current targets for a connection to the port; empty if the port has none.
std::vector<state::port_target> targets_for(const state::published_address& published,
                                            std::optional<net::transport> protocol, unsigned port);

}  // namespace muster::networks

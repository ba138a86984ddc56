#pragma once
#include "actors/networks/rules/network_model.hpp"

/// Generates the configuration of WireGuard. Does no I/O.
namespace muster::networks {

bool is_encrypted(const network& row);
/// Returns the input of `wg syncconf`. Its peers are all other members that have reported their
/// public keys.
/// @param networks all networks; a member reports its key in each encrypted network
std::string wireguard_text(const std::vector<network>& networks,
                           const std::vector<state::member_host>& hosts,
                           const state::member_host& self, const std::string& secret);
/// Returns whether two configurations have the same port and peers, in any order. Private keys are
/// not compared, because `wg showconf` prints a normalized key.
bool has_same_port_and_peers(const std::string& one, const std::string& other);

}  // namespace muster::networks

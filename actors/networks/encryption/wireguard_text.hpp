#pragma once
#include "actors/networks/rules/network_model.hpp"

/// The configuration of WireGuard. Pure.
namespace muster::networks {

bool is_encrypted(const network& row);
/// Returns the input of `wg syncconf`, with all other members that have reported their keys.
/// @param networks all networks: a member reports its key with each encrypted one
std::string wireguard_text(const std::vector<network>& networks,
                           const std::vector<state::member_host>& hosts,
                           const state::member_host& self, const std::string& secret);

}  // namespace muster::networks

#pragma once
#include "actors/networks/rules/mesh_ways.hpp"

/// What WireGuard is told of the members. Pure.
namespace muster::networks {

bool is_encrypted(const network& n);
/// UDP: beside that of plain tunnels.
unsigned wireguard_port(const mesh_peer& of);
/// The member as tunnels know it that lie within WireGuard.
mesh_peer within_wireguard(mesh_peer of);
/// For `wg syncconf`: all other members that have told their keys.
std::string wireguard_text(const std::vector<network>& networks,
                           const std::vector<mesh_peer>& members, const mesh_peer& here,
                           const std::string& secret);

}  // namespace muster::networks

#include "actors/networks/encryption/wireguard_text.hpp"

#include "schemas/basic/units.hpp"
#include "schemas/projects.hpp"
#include "schemas/tunnel_keys.hpp"

namespace muster::networks {

namespace {

/// Empty: it has told none yet.
std::string public_key_of(const std::vector<network>& networks, member_id of) {
  for (const auto& n : networks) {
    const auto part = n.across.parts.find(of);
    if (!is_encrypted(n) || part == n.across.parts.end()) continue;
    if (auto key = value_in(part->second.config, public_tunnel_key); !key.empty()) return key;
  }
  return {};
}

}  // namespace

bool is_encrypted(const network& n) { return units::is_true(value_in(n.config, encryption_key)); }

unsigned wireguard_port(const mesh_peer& of) {
  constexpr unsigned last = 65535;
  return of.port == last ? last - 1 : of.port + 1;
}

mesh_peer within_wireguard(mesh_peer of) {
  of.address =
      "10.0." + std::to_string(of.id.value >> 8 & 0xff) + "." + std::to_string(of.id.value & 0xff);
  return of;
}

std::string wireguard_text(const std::vector<network>& networks,
                           const std::vector<mesh_peer>& members, const mesh_peer& here,
                           const std::string& secret) {
  auto text = "[Interface]\nPrivateKey = " + secret +
              "\nListenPort = " + std::to_string(wireguard_port(here)) + "\n";
  for (const auto& m : members) {
    const auto key = public_key_of(networks, m.id);
    if (m.id == here.id || key.empty()) continue;
    const auto host = m.address.find(':') == std::string::npos ? m.address : "[" + m.address + "]";
    text += "[Peer]\nPublicKey = " + key + "\nEndpoint = " + host + ":" +
            std::to_string(wireguard_port(m)) + "\nAllowedIPs = " + within_wireguard(m).address +
            "/32\n";
    // A server that has restarted greets the others at once: they would use its old session for 15
    // s.
    text += "PersistentKeepalive = 25\n";
  }
  return text;
}

}  // namespace muster::networks

#include "actors/networks/encryption/wireguard_text.hpp"

#include "actors/networks/rules/overlay_addresses.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/tunnel_keys.hpp"

#include <set>
#include <sstream>

namespace muster::networks {

namespace {

bool is_base64_key(std::string_view key) {
  constexpr std::size_t key_length = 44;
  return key.size() == key_length &&
         key.find_first_not_of(
             "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/=") == key.npos;
}

/// Returns the member's public key; empty if it has not reported one yet.
std::string public_key_of(const std::vector<network>& networks, member_id of) {
  for (const auto& row : networks) {
    const auto part = row.across.parts.find(of);
    if (!is_encrypted(row) || part == row.across.parts.end()) continue;
    if (auto key = value_in(part->second.config, public_tunnel_key); is_base64_key(key)) return key;
  }
  return {};
}

/// Returns the lines of each section of a configuration, without the private key.
std::set<std::set<std::string>> sections_of(const std::string& text) {
  std::vector<std::set<std::string>> sections(1);
  std::istringstream lines(text);
  for (std::string line; std::getline(lines, line);) {
    if (line == "[Peer]") sections.emplace_back();
    if (!line.empty() && !line.starts_with("PrivateKey")) sections.back().insert(line);
  }
  return {sections.begin(), sections.end()};
}

}  // namespace

bool is_encrypted(const network& row) {
  return units::is_true(value_in(row.config, encryption_key));
}

std::string wireguard_text(const std::vector<network>& networks,
                           const std::vector<state::member_host>& hosts,
                           const state::member_host& self, const std::string& secret) {
  auto text = "[Interface]\nPrivateKey = " + secret +
              "\nListenPort = " + std::to_string(self.wireguard_port()) + "\n";
  for (const auto& host : hosts) {
    const auto key = public_key_of(networks, host.id);
    if (host.id == self.id || key.empty() || host.is_witness || !host.tunnel_address) continue;
    const state::port_target endpoint{*host.tunnel_address, host.wireguard_port()};
    // With the keepalive, a member that has rebooted starts a handshake with its peers at once. The
    // peers would otherwise use its old session for 15 seconds.
    text += "[Peer]\nPublicKey = " + key + "\nEndpoint = " + endpoint.text() +
            "\nAllowedIPs = " + net::prefix::of(wireguard_address(host.id)).text() +
            "\nPersistentKeepalive = 25\n";
  }
  return text;
}

bool has_same_port_and_peers(const std::string& one, const std::string& other) {
  return sections_of(one) == sections_of(other);
}

}  // namespace muster::networks

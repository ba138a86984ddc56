#include "actors/networks/rules/host_rules.hpp"

#include "actors/networks/rules/nft_text.hpp"
#include "actors/networks/rules/overlay_addresses.hpp"
#include "actors/networks/rules/service_rules.hpp"

namespace muster::networks {

namespace {

/// Returns the chains that admit only members to the tunnel ports. Packets from instances are
/// dropped too, because after NAT they would arrive with their member's address.
std::string tunnel_guard_chains(const host_model& model) {
  std::vector<net::range> addresses;
  std::vector<net::port_range> ports;
  unsigned own_port = 0;
  for (const auto& host : model.hosts) {
    if (host.id == model.self) own_port = host.port;
    if (!host.tunnel_address || host.port == 0) continue;
    addresses.push_back(net::range::of(*host.tunnel_address));
    ports.push_back({host.port, host.port});
  }
  if (own_port == 0) return {};
  const auto to_own_port = "udp dport " + std::to_string(own_port) + " ";
  std::string input;
  std::string forward;
  for (const int number : {4, 6}) {
    const auto family = nft::family_word(number);
    const auto members = nft::addresses(addresses, number) + " ";
    if (members == " ") {
      input += "meta nfproto ipv" + std::to_string(number) + " " + to_own_port + "drop\n";
      continue;
    }
    for (const char* field : {" saddr != ", " daddr != "})
      input += to_own_port + family + field + members + "drop\n";
    input += to_own_port + family + " daddr " + members + "iifname \"muo*\" drop\n";
    const auto to_tunnel = "udp dport " + nft::ports(ports) + " " + family + " daddr " + members;
    forward += to_tunnel + family + " saddr != " + members + "drop\n" + to_tunnel +
               "iifname \"muo*\" drop\n";
  }
  return nft::chain("tunnel", "filter hook input priority -1", input) +
         nft::chain("passing", "filter hook forward priority -1", forward);
}

std::string listen_address_chains(const host_model& model) {
  const auto to_inner = [](const net::address& inner) {
    return "dnat " + nft::family_word(inner.family) + " to " + inner.text();
  };
  std::string rules;
  for (const auto& [published, inner] : model.on_members)
    rules += port_rules(published, to_inner(inner));
  for (const auto& [published, inner] : model.on_shared_addresses)
    rules += nft::family_word(inner.family) + " daddr " + published.listen.text() + " " +
             (published.default_target ? "" : "meta l4proto != icmp meta l4proto != ipv6-icmp ") +
             to_inner(inner) + "\n";
  if (rules.empty()) return {};
  return nft::chain("services", {}, rules) +
         nft::chain("incoming", "nat hook prerouting priority dstnat", "jump services\n") +
         nft::chain("own", "nat hook output priority -100", "jump services\n");
}

}  // namespace

std::string host_chains(const host_model& model) {
  std::string masquerade;
  for (const int family : {4, 6})
    masquerade += "iifname \"muo*\" oifname != \"muo*\" " + nft::family_word(family) + " saddr " +
                  uplink_subnet(family).text() + " masquerade\n";
  return tunnel_guard_chains(model) + listen_address_chains(model) +
         nft::chain("outgoing", "nat hook postrouting priority srcnat", masquerade);
}

}  // namespace muster::networks

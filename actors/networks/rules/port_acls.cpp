#include "actors/networks/rules/port_acls.hpp"

#include "actors/networks/rules/acl_compiler.hpp"
#include "actors/networks/rules/nft_text.hpp"

namespace muster::networks {

namespace {

constexpr const char* mark_reply = " ct direction reply meta mark set meta mark | 0x08000000\n";
constexpr const char* is_marked_reply = "meta mark & 0x08000000 != 0 ";
constexpr const char* unmark_reply = "meta mark set meta mark & 0xf7ffffff\n";

/// Returns a model whose egress rules match the replies to what the ingress rules match. The kernel
/// tracks a routed connection before the bridge can drop it, so a reply alone proves nothing.
network_model with_mirrored_ingress(network_model model) {
  for (auto& [name, acl] : model.acls) {
    if (!acl) continue;
    acl->egress = std::exchange(acl->ingress, {});
    for (auto& rule : acl->egress) {
      std::swap(rule.source, rule.destination);
      std::swap(rule.source_ports, rule.destination_ports);
      rule.is_logged = false;
      // An echo request becomes an echo reply.
      if (rule.protocol == state::acl_protocol::icmp4 && rule.icmp_type == 8U) rule.icmp_type = 0;
      if (rule.protocol == state::acl_protocol::icmp6 && rule.icmp_type == 128U)
        rule.icmp_type = 129;
    }
  }
  for (auto& port : model.ports) {
    std::swap(port.policy.egress, port.policy.ingress);
    port.policy.egress.is_logged = false;
  }
  return model;
}

/// Returns the rules that leave other ports, and the assigned addresses of these ports, to the IP
/// firewall.
std::string skip_assigned(const network_model& model, const std::string& side, const char* field) {
  std::vector<std::string> all;
  std::string rules;
  for (const auto& port : model.ports) {
    std::vector<std::string> names;
    names.reserve(port.interfaces.size());
    for (const auto& interface : port.interfaces) names.push_back(nft::quoted(interface.text()));
    all.insert(all.end(), names.begin(), names.end());
    for (const int family : {4, 6})
      if (const auto own = nft::addresses(port.ranges(), family); !own.empty())
        rules += side + nft::one_or_set(names) + " " + nft::family_word(family) + field + own +
                 " accept\n";
  }
  return side + "!= " + nft::one_or_set(all) + " accept\nether type != { arp, ip, ip6 } drop\n" +
         rules + "ether type arp accept\nicmpv6 type { 130-133, 135, 136, 143 } accept\n";
}

}  // namespace

port_acl_chains compile_port_acls(const network_model& model) {
  auto own = model;
  std::erase_if(own.ports, [&](const network_port& port) {
    return port.owner != model.self || port.policy == model.policy || port.interfaces.empty();
  });
  if (own.ports.empty()) return {};
  own.policy = {};
  acl_dialect dialect{.suffix = {},
                      .reject = "drop",
                      .to_network = {},
                      .selects_by_interface = true,
                      .orders_by_both_defaults = true};
  auto chains = compile_acls(own, dialect);
  dialect.suffix = ".replies";
  chains += compile_acls(with_mirrored_ingress(own), dialect);
  chains += nft::chain("sent", {},
                       skip_assigned(own, "iifname ", " saddr ") +
                           "ip daddr 255.255.255.255 udp dport 67 accept\nip6 daddr ff02::1:2 udp "
                           "dport 547 accept\n" +
                           is_marked_reply + "goto egress.replies\ngoto egress\n");
  chains += nft::chain("received", {},
                       skip_assigned(own, "oifname ", " daddr ") +
                           "icmpv6 type 134 accept\nudp sport 67 udp dport 68 accept\nudp sport "
                           "547 udp dport 546 accept\n" +
                           is_marked_reply + "accept\ngoto ingress\n");
  std::string services;
  for (const int family : {4, 6})
    if (const auto& gateway = model.config.family(family).gateway)
      services += nft::family_word(family) + " daddr " + gateway->host.text() +
                  " meta l4proto { tcp, udp } th dport { 53, 67 } accept\n";
  chains += nft::chain("to_host", "filter hook input priority filter", services + "goto sent\n") +
            nft::chain("from_port", "filter hook forward priority filter", "goto sent\n") +
            nft::chain("to_port", "filter hook forward priority filter + 1", "goto received\n") +
            nft::chain("from_host", "filter hook output priority filter", "goto received\n") +
            nft::chain("unmark_in", "filter hook input priority filter + 1", unmark_reply) +
            nft::chain("unmark_out", "filter hook postrouting priority filter", unmark_reply);
  const auto& name = model.row.name;
  return {nft::chain("replyin." + name, "filter hook prerouting priority filter",
                     "iifname " + nft::quoted(name) + mark_reply) +
              nft::chain("replyout." + name, "filter hook postrouting priority filter",
                         "oifname " + nft::quoted(name) + mark_reply),
          chains};
}

}  // namespace muster::networks

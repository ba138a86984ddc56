#include "actors/networks/rules/bridge_rules.hpp"

#include "actors/networks/rules/acl_compiler.hpp"
#include "actors/networks/rules/nft_text.hpp"
#include "actors/networks/rules/port_acls.hpp"
#include "actors/networks/rules/service_rules.hpp"

namespace muster::networks {

namespace {

/// One bit of the packet mark carries "from an isolated NIC" from the bridge to the IP layer.
constexpr const char* isolated_bit = "0x04000000";
constexpr const char* without_isolated_bit = "0xfbffffff";
constexpr const char* established = "ct state established,related accept\n";

struct bridge_writer {
  const network_model& model;
  std::string suffix = "." + model.row.name;
  std::string name = nft::quoted(model.row.name);
  std::string from = "iifname " + name + " ";
  std::string to = "oifname " + name + " ";

  /// Returns the rules that always let instances reach DHCP and DNS at the gateway, and send ICMP
  /// errors to the gateway.
  [[nodiscard]] std::string to_gateway() const {
    return from + "tcp dport 53 accept\n" + from + "udp dport { 53, 67, 547 } accept\n" + from +
           "icmp type { 3, 11, 12 } accept\n" + from +
           "icmpv6 type { 1-4, 130-133, 135, 136, 143 } accept\n";
  }
  [[nodiscard]] std::string from_gateway() const {
    return to + "tcp sport 53 accept\n" + to + "udp sport { 53, 67, 547 } accept\n" + to +
           "icmp type { 3, 11, 12 } accept\n" + to +
           "icmpv6 type { 1-4, 128, 130-132, 134-136, 143 } accept\n";
  }

  [[nodiscard]] std::string acl_chains() const {
    const acl_dialect dialect{.suffix = suffix, .to_network = to, .orders_by_both_defaults = true};
    const auto compiled = compile_acls(model, dialect);
    if (compiled.empty()) return {};
    const auto ingress_default = network_default(model, dialect, direction::ingress) + "\n";
    const auto evaluate = [&](const std::string& match, const char* which) {
      return match + "jump " + which + suffix + "\n" + match + "jump acl" + suffix + "\n";
    };
    const auto discovery = from + to + "icmpv6 type { 130-133, 135, 136, 143 } accept\n";
    return compiled +
           nft::chain("acl" + suffix, {},
                      from + network_default(model, dialect, direction::egress) + "\n" + to +
                          ingress_default) +
           nft::chain("aclin" + suffix, "filter hook input priority filter",
                      established + to_gateway() + evaluate(from, "egress")) +
           nft::chain("aclout" + suffix, "filter hook output priority filter",
                      established + from_gateway() + evaluate(to, "ingress")) +
           nft::chain("aclfwd" + suffix, "filter hook forward priority filter",
                      established + discovery + evaluate(from, "egress") +
                          evaluate("iifname != " + name + " " + to, "ingress")) +
           // For a packet between two ports of the bridge, this chain evaluates the receiver's
           // ingress rules, after the sender's egress rules have run.
           nft::chain("aclport" + suffix, "filter hook forward priority filter + 1",
                      established + discovery + from + to + "jump ingress" + suffix + "\n" + from +
                          to + ingress_default);
  }

  /// Returns the host-side interfaces of this member's NICs.
  [[nodiscard]] std::string interfaces(bool only_isolated) const {
    std::set<std::string> names;
    for (const auto& isolated : model.isolated_interfaces) names.insert(nft::quoted(isolated));
    for (const auto& port : model.ports)
      if (port.owner == model.self && !only_isolated)
        for (const auto& interface : port.interfaces) names.insert(nft::quoted(interface.text()));
    return nft::one_or_set({names.begin(), names.end()});
  }

  [[nodiscard]] std::string isolation_chains() const {
    if (interfaces(true).empty()) return {};
    const auto only_isolated = "iifname != " + name + " accept\nmeta mark & " + isolated_bit +
                               " == 0 accept\nmeta mark set meta mark & " + without_isolated_bit +
                               "\n" + established;
    // DHCP and neighbour discovery go to broadcast, multicast and link-local addresses.
    std::vector<net::range> gateway;
    for (const char* on_link : {"255.255.255.255", "fe80::/10", "ff02::/16"})
      gateway.push_back(*net::range::parse(on_link));
    for (const auto* one : {&model.config.ipv4, &model.config.ipv6})
      if (one->gateway) gateway.push_back(net::range::of(one->gateway->host));
    std::string only_gateway;
    for (const int family : {4, 6})
      only_gateway +=
          nft::family_word(family) + " daddr != " + nft::addresses(gateway, family) + " reject\n";
    return nft::chain("isoin" + suffix, "filter hook input priority filter - 1",
                      only_isolated + only_gateway + to_gateway() +
                          "meta l4proto { icmp, ipv6-icmp } accept\nreject\n") +
           nft::chain("isofwd" + suffix, "filter hook forward priority filter - 1",
                      only_isolated + to + "accept\nct status dnat accept\n" +
                          isolation_rules(model.protect, "reject"));
  }

  /// Returns masquerade rules for hairpin traffic: an instance that connects to its own forward
  /// must get the replies through the host.
  static std::string hairpin_rules(const state::published_address& published) {
    const auto family = nft::family_word(published.listen.family);
    const auto match = [&](const net::address& target) {
      return family + " saddr " + target.text() + " " + family + " daddr " + target.text() + " ";
    };
    std::vector<std::pair<std::string, net::port_range>> lines;
    for (const auto& mapping : published.ports) {
      const auto& target = mapping.targets.front();
      const auto start = match(target.address) + net::text_of(mapping.protocol);
      const auto ports =
          target.port == 0 ? mapping.listen : net::port_range{target.port, target.port};
      if (!lines.empty() && lines.back().first == start && target.port != 0 &&
          lines.back().second.last + 1 == ports.first)
        lines.back().second.last = ports.last;
      else
        lines.emplace_back(start, ports);
    }
    std::map<std::string, std::vector<net::port_range>> by_target;
    std::string rules;
    constexpr std::size_t single_lines_max = 32;
    for (const auto& [start, ports] : lines) {
      if (lines.size() > single_lines_max)
        by_target[start].push_back(ports);
      else
        rules += start + " dport " + ports.text() + " masquerade\n";
    }
    for (const auto& [start, ports] : by_target)
      rules += start + " dport " + nft::ports(ports) + " masquerade\n";
    if (published.default_target) rules += match(*published.default_target) + "masquerade\n";
    return rules;
  }

  /// Returns the rules for ports with `snat`: a connection from the target's port leaves from the
  /// listen address and port.
  static std::string snat_rules(const state::published_address& published) {
    const auto family = nft::family_word(published.listen.family);
    const auto snat = "snat " + family + " to ";
    std::string rules;
    std::map<net::transport, std::map<state::port_target, unsigned>> listen_ports;
    for (const auto& mapping : published.ports) {
      if (!mapping.has_snat) continue;
      const auto& target = mapping.targets.front();
      if (target.port != 0)
        listen_ports[mapping.protocol].try_emplace(target, mapping.listen.first);
      else
        rules += family + " saddr " + target.address.text() + " " + net::text_of(mapping.protocol) +
                 " sport " + mapping.listen.text() + " " + snat + published.listen.text() + "\n";
    }
    for (const auto& [protocol, ports] : listen_ports) {
      rules += snat + family + " saddr . " + net::text_of(protocol) + " sport map { ";
      for (const auto& [target, port] : ports)
        rules += target.address.text() + " . " + std::to_string(target.port) + " : " +
                 published.listen.text() + " . " + std::to_string(port) + ", ";
      rules += "}\n";
    }
    return rules;
  }

  [[nodiscard]] std::string snat_chain() const {
    std::string rules;
    for (const auto& service : model.services) rules += snat_rules(service.published);
    if (rules.empty()) return {};
    return nft::chain("fwdsnat" + suffix, "nat hook postrouting priority srcnat - 2",
                      to + "accept\n" + rules);
  }

  [[nodiscard]] std::string forward_chains() const {
    std::string translations;
    std::string hairpins;
    for (const auto& service : model.services) {
      const auto& listen = service.published.listen;
      translations += translation_rules(
          service.published, nft::family_word(listen.family) + " daddr " + listen.text() + " ");
      hairpins += hairpin_rules(service.published);
    }
    if (translations.empty()) return {};
    return nft::chain("fwdprert" + suffix, "nat hook prerouting priority dstnat", translations) +
           nft::chain("fwdout" + suffix, "nat hook output priority -100", translations) +
           nft::chain("fwdpstrt" + suffix, "nat hook postrouting priority srcnat", hairpins);
  }

  /// Returns the chain that rejects forwarded traffic of an IP family whose routing is turned off,
  /// so that instances reach only the host.
  [[nodiscard]] std::string routing_chain() const {
    std::string rules;
    for (const int family : {4, 6}) {
      if (const auto& one = model.config.family(family); one.is_routed || !one.has_firewall)
        continue;
      const auto match = "meta nfproto ipv" + std::to_string(family) + " ";
      rules += match + from + "oifname != " + name + " reject\n" + match + "iifname != " + name +
               " " + to + "reject\n";
    }
    return rules.empty() ? rules
                         : nft::chain("fwd" + suffix, "filter hook forward priority filter", rules);
  }

  [[nodiscard]] std::string nat_table(int number) const {
    const auto& config = model.config.family(number);
    if (!config.gateway || !config.has_nat) return {};
    const auto family = nft::family_word(number);
    const auto subnet = config.gateway->subnet().text();
    const auto rule =
        family + " saddr " + subnet + " " + family + " daddr != " + subnet +
        (config.nat_address ? " snat to " + config.nat_address->text() : " masquerade");
    std::string hook = "nat hook postrouting priority srcnat";
    if (config.nat_order != net::rule_order::unspecified)
      hook += config.nat_order == net::rule_order::before ? " - 1" : " + 1";
    return nft::table(family + " muster_" + model.row.name,
                      nft::chain("outgoing", hook, rule + "\n"));
  }

  /// Returns the bridge-family table, which marks the packets of isolated NICs and drops
  /// VLAN-tagged frames. Tagged frames would bypass the ACLs: the kernel does not pass them to the
  /// IP firewall, but a receiver accepts VLAN 0.
  [[nodiscard]] std::string ports_table(std::string chains) const {
    std::string rules;
    if (const auto all = interfaces(false); !all.empty() && !model.policy.acls.empty())
      rules += "iifname " + all + " ether type { 0x8100, 0x88a8 } drop\n";
    if (const auto isolated = interfaces(true); !isolated.empty())
      rules += "iifname " + isolated + " meta mark set meta mark | " + isolated_bit + "\n";
    if (!rules.empty())
      chains += nft::chain("ports", "filter hook prerouting priority filter", rules);
    return nft::table("bridge muster_" + model.row.name, chains);
  }
};

}  // namespace

std::map<bridge_table, std::string> bridge_rules(const network_model& model) {
  const bridge_writer writer{model};
  const auto of_ports = compile_port_acls(model);
  return {{bridge_table::filter,
           nft::table("inet incus", writer.acl_chains() + writer.isolation_chains() +
                                        writer.forward_chains() + writer.snat_chain() +
                                        writer.routing_chain() + of_ports.inet)},
          {bridge_table::nat4, writer.nat_table(4)},
          {bridge_table::nat6, writer.nat_table(6)},
          {bridge_table::ports, writer.ports_table(of_ports.bridge)}};
}

bool has_acls(const network_model& model) { return !model.acls.empty(); }

}  // namespace muster::networks

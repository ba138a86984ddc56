#include "actors/networks/rules/service_rules.hpp"

#include "actors/networks/rules/nft_text.hpp"

#include <algorithm>

namespace muster::networks {

namespace {

/// Up to this many single ports get a rule each, as in Incus. More ports share one nftables map.
constexpr std::size_t single_rules_max = 32;

bool is_single_port(const state::port_mapping& mapping) {
  return mapping.listen.count() == 1 && mapping.targets.size() == 1;
}

/// Returns the DNAT statement that picks one of the targets. A client keeps its target, because the
/// choice is a hash of the client's address and port.
std::string dnat_statement(const std::string& family, const state::port_mapping& mapping,
                           const std::vector<state::port_target>& targets, std::size_t count,
                           std::size_t first) {
  if (count == 1) return "dnat " + family + " to " + targets.front().text();
  const auto hash = "jhash " + family + " saddr . " + net::text_of(mapping.protocol) +
                    " sport mod " + std::to_string(count) + " seed 1";
  std::string choices;
  for (const auto& target : targets)
    choices += (choices.empty() ? "" : ", ") + std::to_string(first++) + " : " +
               target.address.text() +
               (target.port == 0 ? "" : " . " + std::to_string(target.port));
  return "dnat " + family + " to " + hash + " map { " + choices + " }";
}

/// Returns the DNAT rules of one port mapping. Targets that keep the listen port and targets that
/// name a port need maps of different types, so each kind gets a rule. A rule whose map lacks the
/// hash value does not match.
std::string mapping_rules(const std::string& match, const std::string& family,
                          const state::port_mapping& mapping) {
  std::vector<state::port_target> groups[2];
  for (const auto& target : mapping.targets) groups[target.port == 0 ? 0 : 1].push_back(target);
  std::string rules;
  std::size_t first = 0;
  for (const auto& group : groups) {
    if (group.empty()) continue;
    rules += match + net::text_of(mapping.protocol) + " dport " + mapping.listen.text() + " " +
             dnat_statement(family, mapping, group, mapping.targets.size(), first) + "\n";
    first += group.size();
  }
  return rules;
}

std::string port_map_rule(const std::string& match, const std::string& family,
                          const state::published_address& published, net::transport protocol) {
  std::string entries;
  for (const auto& mapping : published.ports) {
    if (mapping.protocol != protocol || !is_single_port(mapping)) continue;
    const auto& target = mapping.targets.front();
    entries += (entries.empty() ? "" : ", ") + mapping.listen.text() + " : " +
               target.address.text() + " . " +
               std::to_string(target.port == 0 ? mapping.listen.first : target.port);
  }
  if (entries.empty()) return {};
  return match + "dnat " + family + " to " + net::text_of(protocol) + " dport map { " + entries +
         " }\n";
}

}  // namespace

std::string translation_rules(const state::published_address& published, const std::string& match) {
  const auto family = nft::family_word(published.listen.family);
  const auto& ports = published.ports;
  const bool has_map = static_cast<std::size_t>(std::count_if(ports.begin(), ports.end(),
                                                              is_single_port)) > single_rules_max;
  std::string rules;
  if (has_map)
    for (const auto protocol : {net::transport::tcp, net::transport::udp})
      rules += port_map_rule(match, family, published, protocol);
  for (const auto& mapping : ports)
    if (!has_map || !is_single_port(mapping)) rules += mapping_rules(match, family, mapping);
  if (published.default_target)
    rules += match + "dnat " + family + " to " + published.default_target->text() + "\n";
  return rules;
}

std::string port_rules(const state::published_address& published, const std::string& statement) {
  std::map<net::transport, std::vector<net::port_range>> ports;
  for (const auto& mapping : published.ports) ports[mapping.protocol].push_back(mapping.listen);
  std::string rules;
  for (const auto& [protocol, ranges] : ports)
    rules += nft::family_word(published.listen.family) + " daddr " + published.listen.text() + " " +
             net::text_of(protocol) + " dport " + nft::ports(ranges) + " " + statement + "\n";
  return rules;
}

std::string isolation_rules(const protected_addresses& protect, const std::string& verdict) {
  std::string rules;
  for (const auto& published : protect.exceptions) rules += port_rules(published, "return");
  for (const int family : {4, 6})
    if (const auto listed = nft::addresses(protect.ranges, family); !listed.empty())
      rules += nft::family_word(family) + " daddr " + listed + " " + verdict + "\n";
  return rules;
}

std::vector<state::port_target> targets_for(const state::published_address& published,
                                            std::optional<net::transport> protocol, unsigned port) {
  std::vector<state::port_target> targets;
  const auto mapping = std::find_if(
      published.ports.begin(), published.ports.end(),
      [&](const auto& one) { return one.protocol == protocol && one.listen.contains(port); });
  if (mapping != published.ports.end())
    targets = mapping->targets;
  else if (published.default_target)
    targets.push_back({*published.default_target});
  for (auto& target : targets)
    if (target.port == 0) target.port = port;
  return targets;
}

}  // namespace muster::networks

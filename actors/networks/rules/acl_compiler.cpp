#include "actors/networks/rules/acl_compiler.hpp"

#include "actors/networks/rules/nft_text.hpp"

#include <algorithm>

namespace muster::networks {

namespace {

using state::acl_action;
using state::acl_protocol;

std::string name_of(direction which) { return which == direction::egress ? "egress" : "ingress"; }

std::string name_of(acl_action action) {
  return action == acl_action::allow ? "allow" : action == acl_action::drop ? "drop" : "reject";
}

const default_action& default_of(const acl_policy& policy, direction which) {
  return which == direction::egress ? policy.egress : policy.ingress;
}

std::string verdict_of(acl_action action, const acl_dialect& dialect) {
  return action == acl_action::allow  ? "accept"
         : action == acl_action::drop ? dialect.drop
                                      : dialect.reject;
}

/// Returns the nftables statement that logs a packet, with the prefix that logs/packet_line.hpp
/// parses.
std::string log_statement(const std::string& acl, direction which, const std::string& number,
                          const std::string& action) {
  return "log prefix \"" + acl + " " + name_of(which) + " " + number + " " + action + " \" group " +
         std::to_string(nft::log_group) + " ";
}

bool is_readable(const network_model& model, const acl_policy& policy) {
  return std::all_of(policy.acls.begin(), policy.acls.end(),
                     [&](const std::string& name) { return model.acls.at(name).has_value(); });
}

std::string default_statements(const network_model& model, const acl_policy& policy,
                               const acl_dialect& dialect, direction which) {
  if (policy.acls.empty()) return "accept";
  if (!is_readable(model, policy)) return dialect.reject;
  const auto& otherwise = default_of(policy, which);
  return (otherwise.is_logged ? log_statement("-", which, "-", name_of(otherwise.action)) : "") +
         verdict_of(otherwise.action, dialect);
}

std::string protocol_match(const state::parsed_rule& rule) {
  if (rule.protocol == acl_protocol::any) return {};
  const bool is_icmp = rule.protocol == acl_protocol::icmp4 || rule.protocol == acl_protocol::icmp6;
  const std::string name = rule.protocol == acl_protocol::tcp     ? "tcp"
                           : rule.protocol == acl_protocol::udp   ? "udp"
                           : rule.protocol == acl_protocol::icmp4 ? "icmp"
                                                                  : "icmpv6";
  std::string match;
  if (is_icmp && rule.icmp_type) match += name + " type " + std::to_string(*rule.icmp_type) + " ";
  if (is_icmp && rule.icmp_code) match += name + " code " + std::to_string(*rule.icmp_code) + " ";
  if (!is_icmp && !rule.source_ports.empty())
    match += name + " sport " + nft::ports(rule.source_ports) + " ";
  if (!is_icmp && !rule.destination_ports.empty())
    match += name + " dport " + nft::ports(rule.destination_ports) + " ";
  return match.empty() ? "meta l4proto " + (name == "icmpv6" ? "ipv6-icmp" : name) + " " : match;
}

class acl_writer {
public:
  acl_writer(const network_model& model, const acl_dialect& dialect)
      : model_(model), dialect_(dialect) {}

  std::string write() {
    std::map<acl_policy, std::vector<const network_port*>> classes;
    for (const auto& port : model_.ports)
      if (port.policy != model_.policy) classes[port.policy].push_back(&port);
    if (classes.empty() && model_.policy.acls.empty()) return {};
    for (const auto which : {direction::egress, direction::ingress}) {
      std::string rules;
      for (const auto& [policy, ports] : classes) {
        const auto own =
            add_chain("nics", policy_rules(policy, which) +
                                  default_statements(model_, policy, dialect_, which) + "\n");
        for (const auto& selector : selectors(ports, which))
          rules += selector + "goto " + own + "\n";
      }
      rules += policy_rules(model_.policy, which);
      chains_ += nft::chain(name_of(which) + dialect_.suffix, {}, rules);
    }
    return sets_ + chains_;
  }

private:
  /// Returns the next numbered name for a chain or set. The user's names of ACLs and address sets
  /// never become nftables identifiers.
  std::string next_name(const char* kind) {
    return kind + std::to_string(name_count_++) + dialect_.suffix;
  }
  std::string add_chain(const char* kind, const std::string& rules) {
    auto name = next_name(kind);
    chains_ += nft::chain(name, {}, rules);
    return name;
  }

  /// Returns "@NAME" of the nftables set with the addresses of a named subject; empty if the
  /// subject has no address of the family.
  std::string set_of(const std::string& subject, int family) {
    const auto [known, is_new] = set_names_.try_emplace({subject, family});
    const auto ranges = model_.subjects.find(subject);
    if (is_new && ranges != model_.subjects.end() &&
        std::any_of(ranges->second.begin(), ranges->second.end(),
                    [&](const net::range& one) { return one.first.family == family; })) {
      const auto name = next_name("subject");
      sets_ += nft::address_set(name, ranges->second, family);
      known->second = "@" + name;
    }
    return known->second;
  }

  /// Returns alternative nftables matches for the subjects; a packet must satisfy one of them.
  /// @param field "saddr" or "daddr"
  std::vector<std::string> alternatives(const state::acl_subjects& subjects, int family,
                                        const char* field) {
    if (subjects.is_any()) return {""};
    const auto side = nft::family_word(family) + " " + field + " ";
    std::vector<std::string> matches;
    for (const auto& name : subjects.names) {
      const bool is_external = name == "@external";
      if (const auto set = set_of(is_external ? "@internal" : name, family); !set.empty())
        matches.push_back(side + (is_external ? "!= " : "") + set + " ");
      else if (is_external)
        matches.push_back("meta nfproto ipv" + std::to_string(family) + " ");
    }
    if (const auto listed = nft::addresses(subjects.addresses, family); !listed.empty())
      matches.push_back(side + listed + " ");
    return matches;
  }

  /// Returns the nftables rules for one ACL rule. Several sources or destinations get a chain,
  /// which avoids a rule for each pair of source and destination.
  std::string rule_lines(const state::parsed_rule& rule, const std::string& statements) {
    const auto protocol = protocol_match(rule);
    if (rule.source.is_any() && rule.destination.is_any()) return protocol + statements + "\n";
    std::string lines;
    for (const int family : {4, 6}) {
      if (rule.protocol == (family == 4 ? acl_protocol::icmp6 : acl_protocol::icmp4)) continue;
      const auto sources = alternatives(rule.source, family, "saddr");
      const auto destinations = alternatives(rule.destination, family, "daddr");
      if (sources.empty() || destinations.empty()) continue;
      auto rest = statements;
      for (const auto* side : {&destinations, &sources}) {
        if (side->size() == 1) {
          rest = side->front() + rest;
          continue;
        }
        std::string any_of;
        for (const auto& match : *side) any_of += match + rest + "\n";
        rest = "jump " + add_chain("anyof", any_of);
      }
      lines += protocol + rest + "\n";
    }
    return lines;
  }

  /// Returns a jump to the chain with an ACL's rules for one direction and action; empty if the ACL
  /// has no such rules.
  std::string jump_to_rules(const std::string& acl, direction which, acl_action action,
                            bool may_log) {
    const auto& parsed = *model_.acls.at(acl);
    const auto& rules = which == direction::egress ? parsed.egress : parsed.ingress;
    may_log =
        may_log && std::any_of(rules.begin(), rules.end(), [&](const state::parsed_rule& one) {
          return one.is_logged && one.action == action;
        });
    const auto [known, is_new] = jumps_.try_emplace({acl, which, action, may_log});
    if (!is_new) return known->second;
    std::string lines;
    for (std::size_t i = 0; i < rules.size(); ++i) {
      const auto& rule = rules[i];
      if (!rule.is_enabled || rule.action != action) continue;
      const auto log = log_statement(std::to_string(parsed.id.value), which, std::to_string(i),
                                     rule.is_stateless ? "allow-stateless" : name_of(action));
      const auto mark =
          rule.is_stateless && dialect_.marks_stateless
              ? "meta mark set meta mark | " + std::to_string(stateless_bit(which)) + " "
              : "";
      lines += rule_lines(
          rule, (may_log && rule.is_logged ? log : "") + mark + verdict_of(action, dialect_));
    }
    if (!lines.empty()) known->second = "jump " + add_chain("rules", lines) + "\n";
    return known->second;
  }

  /// Returns a jump to a chain that accepts the packets that an ingress rule of the receiving NIC
  /// allows. As in Incus, such a rule takes precedence over the sender's default action, unless the
  /// sender's default action is configured explicitly.
  std::string jump_to_receiver_rules() {
    if (receiver_rules_jump_) return *receiver_rules_jump_;
    std::string lines;
    for (const auto& [acl, parsed] : model_.acls) {
      const auto jump =
          parsed ? jump_to_rules(acl, direction::ingress, acl_action::allow, false) : "";
      if (jump.empty()) continue;
      if (model_.policy.acls.contains(acl)) {
        lines += dialect_.to_network + jump;
        continue;
      }
      for (const int family : {4, 6})
        if (const auto set = set_of(acl, family); !set.empty())
          lines += dialect_.to_network + nft::family_word(family) + " daddr " + set + " " + jump;
    }
    receiver_rules_jump_ = lines.empty() ? lines : "jump " + add_chain("invited", lines) + "\n";
    return *receiver_rules_jump_;
  }

  std::string policy_rules(const acl_policy& policy, direction which) {
    if (policy.acls.empty() || !is_readable(model_, policy)) return {};
    const auto allows = [&](direction one) {
      return default_of(policy, one).action == acl_action::allow;
    };
    std::vector order{acl_action::drop, acl_action::reject, acl_action::allow};
    if (dialect_.orders_by_both_defaults ? allows(direction::egress) && allows(direction::ingress)
                                         : allows(which))
      std::reverse(order.begin(), order.end());
    std::string lines;
    for (const auto action : order)
      for (const auto& acl : policy.acls) lines += jump_to_rules(acl, which, action, true);
    if (which == direction::egress && !policy.egress.is_configured)
      lines += jump_to_receiver_rules();
    return lines;
  }

  /// Returns alternative matches that together select the packets of these NICs.
  [[nodiscard]] std::vector<std::string> selectors(const std::vector<const network_port*>& ports,
                                                   direction which) const {
    const bool is_egress = which == direction::egress;
    std::vector<std::string> interfaces;
    std::vector<net::range> ranges;
    for (const auto* port : ports) {
      for (const auto& name : port->interfaces) interfaces.push_back(nft::quoted(name.text()));
      for (const auto& one : port->ranges()) ranges.push_back(one);
    }
    std::vector<std::string> matches;
    if (dialect_.selects_by_interface && !interfaces.empty())
      matches.push_back((is_egress ? "iifname " : "oifname ") + nft::one_or_set(interfaces) + " ");
    if (dialect_.selects_by_interface && (is_egress || !model_.has_older_members)) return matches;
    for (const int family : {4, 6})
      if (const auto listed = nft::addresses(ranges, family); !listed.empty())
        matches.push_back(nft::family_word(family) + (is_egress ? " saddr " : " daddr ") + listed +
                          " ");
    return matches;
  }

  const network_model& model_;
  const acl_dialect& dialect_;
  std::string sets_;
  std::string chains_;
  unsigned name_count_ = 0;
  std::map<std::pair<std::string, int>, std::string> set_names_;
  std::map<std::tuple<std::string, direction, acl_action, bool>, std::string> jumps_;
  std::optional<std::string> receiver_rules_jump_;
};

}  // namespace

std::vector<net::range> network_port::ranges() const {
  std::vector<net::range> all;
  all.reserve(addresses.size() + routes.size());
  for (const auto& address : addresses) all.push_back(net::range::of(address));
  if (derived_address) all.push_back(net::range::of(*derived_address));
  for (const auto& route : routes) all.push_back(route.addresses());
  return all;
}

std::string compile_acls(const network_model& model, const acl_dialect& dialect) {
  return acl_writer(model, dialect).write();
}

std::string network_default(const network_model& model, const acl_dialect& dialect,
                            direction which) {
  return default_statements(model, model.policy, dialect, which);
}

}  // namespace muster::networks

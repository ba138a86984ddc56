#include "actors/networks/rules/uplink_rules.hpp"

#include "actors/networks/rules/nft_text.hpp"
#include "actors/networks/rules/overlay_addresses.hpp"

namespace muster::networks {

namespace {

/// Linux answers NDP only for single addresses, so larger IPv6 routes must be routed to the
/// network's outside address.
constexpr unsigned proxied_length6_min = 122;

std::string internal_match(int family, const char* field) {
  return nft::family_word(family) + " " + field + " " + internal_subnet(family).text() + " ";
}

std::string replaced_table(const std::string& name, const std::string& objects) {
  return "add table " + name + "\ndelete table " + name + "\n" + nft::table(name, objects);
}

}  // namespace

std::string uplink_nat_rules(const network_model& model) {
  std::string rules;
  for (const auto& port : model.ports)
    for (const auto& external : port.external_addresses)
      for (const auto& own : port.addresses)
        if (const auto family = nft::family_word(own.family); own.family == external.family)
          rules += "oifname \"out0\" " + family + " saddr " + own.text() + " snat " + family +
                   " to " + external.text() + "\n";
  for (const int number : {4, 6}) {
    const auto& one = model.config.family(number);
    if (!one.outside_address) continue;
    const auto family = nft::family_word(number);
    rules += "oifname \"out0\" " + internal_match(number, "saddr") + "snat " + family + " to " +
             one.outside_address->text() + "\n";
    if (one.gateway && one.has_nat)
      rules += "oifname \"out0\" " + family + " saddr " + one.gateway->subnet().text() + " snat " +
               family + " to " + one.nat_address.value_or(*one.outside_address).text() + "\n";
  }
  return rules;
}

std::string uplink_router_chains(const network_model& model) {
  // Until a failover, a connection may have come through another member.
  std::string arriving =
      "iifname != \"out0\" accept\nct direction original ct mark set ct mark & 0xffff\n";
  std::string errors;
  for (const int number : {4, 6}) {
    const auto& one = model.config.family(number);
    if (!one.outside_address) continue;
    const auto family = nft::family_word(number);
    if (one.gateway) arriving += family + " saddr " + one.gateway->subnet().text() + " drop\n";
    // A new gateway learns an open connection from the instance's next packet, and must not reset
    // it before.
    arriving += family + " daddr " + one.nat_address.value_or(*one.outside_address).text() +
                " ct state new,invalid tcp flags & (syn | ack) != syn drop\n";
    errors += "oifname \"out0\" " + internal_match(number, "saddr") + "ct state related " + family +
              " saddr set " + one.outside_address->text() + "\n";
  }
  return nft::chain("from_uplink", "filter hook prerouting priority mangle", arriving) +
         nft::chain("icmp_errors", "filter hook postrouting priority srcnat + 1", errors);
}

std::map<net::prefix, bool> edge_destinations(const network_model& model) {
  std::map<net::prefix, bool> all;
  const bool is_proxied = model.uplink->config.is_proxied;
  for (const auto& prefix : model.uplink->external) {
    all.try_emplace(prefix, is_proxied && prefix.host.is_v4());
    if (!is_proxied || prefix.host.is_v4()) continue;
    const auto answer_for = [&](const net::address& one) {
      if (prefix.addresses().contains(one)) all[net::prefix::of(one)] = true;
    };
    for (auto one = prefix.host;
         prefix.length >= proxied_length6_min && prefix.addresses().contains(one);
         one = one.plus(1))
      answer_for(one);
    for (const auto& port : model.ports) std::ranges::for_each(port.addresses, answer_for);
    for (const auto& service : model.services) answer_for(service.published.listen);
  }
  for (const auto& own : {model.config.ipv4.outside_address, model.config.ipv6.outside_address})
    if (own) all[net::prefix::of(*own)] = true;
  return all;
}

std::string edge_rules() {
  // Each network may only send from the addresses that are routed to it.
  const std::string guard = "iifname \"muo*\" fib saddr . iif oif missing drop\n";
  std::string passing = "iifname \"port\" oifname \"port\" drop\n";
  std::string own;
  for (const int family : {4, 6}) {
    for (const char* field : {"saddr", "daddr"})
      passing += internal_match(family, field) + "drop\n";
    own += "oifname \"port\" " + internal_match(family, "saddr") + "drop\n";
  }
  return nft::table("inet edge",
                    nft::chain("guard", "filter hook prerouting priority raw", guard) +
                        nft::chain("passing", "filter hook forward priority filter", passing) +
                        nft::chain("own", "filter hook output priority filter", own));
}

std::string arp_rules(const std::vector<net::range>& answered, std::optional<net::address> source) {
  const auto listed = nft::addresses(answered, 4);
  auto rules =
      "arp operation reply " + (listed.empty() ? "" : "arp saddr ip != " + listed) + " drop\n";
  if (source)
    rules +=
        "arp saddr ip " + internal_subnet(4).text() + " arp saddr ip set " + source->text() + "\n";
  return replaced_table(
      "netdev neighbours",
      nft::chain("sending", "filter hook egress device \"port\" priority 1", rules));
}

std::string closed_port_rules() {
  const std::string rules = "jump active\ndrop\n";
  return replaced_table(
      "netdev lease",
      "set tickets { type mark; flags timeout; }\n" + nft::chain("active", {}, "drop\n") +
          nft::chain("receiving", "filter hook ingress device \"port\" priority 0", rules) +
          nft::chain("sending", "filter hook egress device \"port\" priority 0", rules));
}

std::string ticket_creation(std::uint32_t ticket, std::chrono::milliseconds lifetime) {
  return "add element netdev lease tickets { " + std::to_string(ticket) + " timeout " +
         std::to_string(lifetime.count()) + "ms }\n";
}

std::string ticket_activation(std::optional<std::uint32_t> ticket) {
  // nft cannot look up a constant, so the expression turns the packet's mark into that constant.
  return "flush chain netdev lease active\nadd rule netdev lease active " +
         (ticket ? "meta mark & 0 | " + std::to_string(*ticket) + " @tickets " : "") + "accept\n";
}

}  // namespace muster::networks

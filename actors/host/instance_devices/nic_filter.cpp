#include "actors/host/instance_devices/nic_filter.hpp"

#include <algorithm>

namespace muster::instances {

namespace {

struct filter_chain {
  const char* start;
  const char* hook;
  bool sees_sent;
  bool sees_received;
};
constexpr filter_chain chains_of_filter[]{{"in.", "input", true, false},
                                          {"fwd.", "forward", true, true},
                                          {"out.", "output", false, true}};

std::string sent(const std::string& rule) { return "iifname \"%\" " + rule + "\n"; }
std::string received(const std::string& rule) { return "oifname \"%\" " + rule + "\n"; }

std::string prefix_or_set(const std::vector<net::prefix>& all) {
  std::string text;
  for (const auto& one : all) text += (text.empty() ? "" : ", ") + one.addresses().text();
  return all.size() == 1 ? text : "{ " + text + " }";
}

std::string hex_number(const std::uint8_t* bytes, std::size_t count) {
  constexpr const char* digits = "0123456789abcdef";
  std::string text = "0x";
  for (std::size_t i = 0; i < count; ++i) text += {digits[bytes[i] >> 4], digits[bytes[i] & 15]};
  return text;
}

/// Returns an nft expression that matches an IPv6 neighbour advertisement whose target address is
/// outside the prefix.
std::string target_outside(const net::prefix& allowed) {
  const std::size_t count = std::max((allowed.length + 7) / 8, 1U);
  const auto first = allowed.subnet().host;
  const auto mask = allowed.netmask();
  return " @nh,384," + std::to_string(count * 8) +
         (allowed.length == count * 8 ? "" : " & " + hex_number(mask.bytes.data(), count)) +
         " != " + hex_number(first.bytes.data(), count);
}

std::string v4_source_rules(const std::vector<net::prefix>& all) {
  if (all.empty()) return sent("ether type arp drop") + sent("ether type ip drop");
  return sent("arp saddr ip != " + prefix_or_set(all) + " drop") +
         sent("ip saddr 0.0.0.0 ip daddr 255.255.255.255 udp dport 67 accept") +
         sent("ip saddr != " + prefix_or_set(all) + " drop");
}

std::string v6_source_rules(const std::vector<net::prefix>& all, const net::mac_address& hwaddr) {
  if (all.empty()) return sent("ether type ip6 drop");
  const auto link_local = net::eui64(*net::prefix::parse("fe80::/64"), hwaddr);
  std::string foreign_target;
  for (const auto& one : all) foreign_target += target_outside(one);
  return sent("ip6 saddr fe80::/10 ip6 daddr ff02::1:2 udp dport 547 accept") +
         sent("ip6 saddr { ::, fe80::/10 } icmpv6 type { 133, 135, 143 } accept") +
         sent("icmpv6 type 134 drop") +
         sent("ip6 saddr " + link_local.text() + " icmpv6 type 136 @nh,384,128 " +
              hex_number(link_local.bytes.data(), link_local.bytes.size()) + " accept") +
         sent("icmpv6 type 136" + foreign_target + " drop") +
         sent("ip6 saddr " + link_local.text() + " accept") +
         sent("ip6 saddr != " + prefix_or_set(all) + " drop");
}

/// Returns the rule that drops frames other than ARP, IPv4 and IPv6. A NIC in a VLAN is matched by
/// "meta protocol", because its frames carry the port's VLAN tag, which "ether type" would see.
std::string other_ether_types(const nic_filter& filter) {
  return std::string(filter.is_in_vlan ? "meta protocol" : "ether type") +
         " != { arp, ip, ip6 } drop";
}

std::string destination_rules(const nic_filter& filter) {
  auto v4 = filter.v4.value_or(std::vector<net::prefix>{});
  auto v6 = filter.v6.value_or(std::vector<net::prefix>{});
  for (const char* group : {"224.0.0.0/4", "255.255.255.255/32"})
    v4.push_back(*net::prefix::parse(group));
  if (filter.broadcast) v4.push_back(net::prefix::of(*filter.broadcast));
  v6.push_back(*net::prefix::parse("ff00::/8"));
  return received("ip daddr != " + prefix_or_set(v4) + " drop") +
         received("ip6 daddr fe80::/10 icmpv6 type { 134, 135, 136 } accept") +
         received("ip6 daddr fe80::/10 udp sport 547 udp dport 546 accept") +
         received("ip6 daddr != " + prefix_or_set(v6) + " drop") +
         received(other_ether_types(filter));
}

std::string chain_rules(const filter_chain& chain, std::string_view rules,
                        const net::interface_name& interface) {
  std::string text;
  while (!rules.empty()) {
    std::string line(rules.substr(0, rules.find('\n')));
    rules.remove_prefix(std::min(line.size() + 1, rules.size()));
    if (line.starts_with("oifname") ? chain.sees_received : chain.sees_sent)
      text += line.replace(line.find('%'), 1, interface.text()) + "\n";
  }
  return text;
}

std::string chain_head(const filter_chain& chain) {
  return std::string("{ type filter hook ") + chain.hook + " priority filter; policy accept;";
}

}  // namespace

std::string filter_rules(const nic_filter& filter) {
  const auto mac = filter.hwaddr.text();
  const auto& bytes = filter.hwaddr.bytes;
  auto text =
      sent("ether saddr != " + mac + " drop") + sent("arp saddr ether != " + mac + " drop") +
      sent("icmpv6 type 136 @nh,528,48 != " + hex_number(bytes.data(), bytes.size()) + " drop");
  if (filter.v4) text += v4_source_rules(*filter.v4);
  if (filter.v6) text += v6_source_rules(*filter.v6, filter.hwaddr);
  if (filter.v4 || filter.v6) text += sent(other_ether_types(filter));
  return filter.checks_destination ? text + destination_rules(filter) : text;
}

bool is_filter_label(std::string_view label) {
  constexpr std::size_t length_max = 240;
  return !label.empty() && label.size() <= length_max && std::ranges::all_of(label, [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') ||
           std::string_view("-_./").find(c) != std::string_view::npos;
  });
}

std::string filter_label(const std::string& project, const std::string& instance,
                         const std::string& device, const std::string& digest) {
  auto label = (project.empty() ? "" : project + "_") + instance + "." + device;
  const bool is_unambiguous = project.find('.') == std::string::npos;
  return is_unambiguous && is_filter_label(label) ? label : "nic/" + digest;
}

std::vector<std::string> filter_chains(const std::string& label) {
  std::vector<std::string> names;
  for (const auto& chain : chains_of_filter) names.push_back(chain.start + label);
  return names;
}

std::string filter_deletion(const std::string& label) {
  std::string text = "add table bridge incus\n";
  for (const auto& chain : chains_of_filter) {
    const auto name = std::string("chain bridge incus ") + chain.start + label;
    text += "add " + name + "\nflush " + name + "\ndelete " + name + "\n";
  }
  return text;
}

std::string filter_commands(const std::string& label, const std::string& rules,
                            const std::vector<net::interface_name>& interfaces) {
  std::string text = filter_deletion(label) + "table bridge incus {\n";
  for (const auto& chain : chains_of_filter) {
    std::string body;
    for (const auto& interface : interfaces) body += chain_rules(chain, rules, interface);
    if (!body.empty())
      text += "chain " + (chain.start + label) + " " + chain_head(chain) + "\n" + body + "}\n";
  }
  return text + "}\n";
}

}  // namespace muster::instances

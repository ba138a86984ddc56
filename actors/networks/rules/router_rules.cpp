#include "actors/networks/rules/router_rules.hpp"

#include "actors/networks/rules/acl_compiler.hpp"
#include "actors/networks/rules/nft_text.hpp"
#include "actors/networks/rules/overlay_addresses.hpp"
#include "actors/networks/rules/service_rules.hpp"
#include "actors/networks/rules/uplink_rules.hpp"

#include <algorithm>

namespace muster::networks {

namespace {

constexpr const char* refused_mark = "0xffff";
/// The mark of a connection that a stateless rule has allowed, without the `stateless_bit` of that
/// rule.
constexpr unsigned stateless_mark = 0xfff0;

std::string verdict_chains() {
  const auto refuse = std::string("ct mark set ct mark | ") + refused_mark + "\n";
  return nft::chain("do_drop", {}, refuse + "drop\n") +
         nft::chain("do_reject", {},
                    refuse +
                        "meta l4proto tcp reject with tcp reset\n"
                        "meta nfproto ipv4 reject with icmp host-unreachable\n"
                        "reject with icmpv6 admin-prohibited\n");
}

/// Returns the chains that let a NIC send only from addresses that are routed to the NIC, and limit
/// the router's own services to DHCP, DNS and ICMP.
std::string guard_chains() {
  return nft::chain("guard", "filter hook prerouting priority raw",
                    "iifname != \"c*\" accept\n"
                    "ip saddr 0.0.0.0 udp dport 67 accept\n"
                    "ip6 saddr :: accept\n"
                    "fib saddr . iif oif missing drop\n") +
         nft::chain("input", "filter hook input priority filter",
                    "ct state established,related accept\n"
                    "meta l4proto { icmp, ipv6-icmp } accept\n"
                    "iifname \"c*\" meta l4proto { tcp, udp } th dport { 53, 67, 547 } accept\n"
                    "iifname != \"lo\" goto do_reject\n");
}

/// Returns the chains that send replies back through the member by which the connection came,
/// because only that member can undo its address translation.
std::string return_path_chains(const network_model& model) {
  std::string chains;
  std::string members;
  for (const auto& host : model.hosts) {
    if (host.id == model.self) continue;
    const auto name = "from" + std::to_string(host.id.value);
    chains += nft::chain(
        name, {}, "ct mark set ct mark & 0xffff | " + std::to_string(return_mark(host.id)) + "\n");
    members += (members.empty() ? "" : ", ") + tunnel_mac(host.id).text() + " : goto " + name;
  }
  if (members.empty()) return {};
  return chains +
         nft::chain(
             "return_path", "filter hook prerouting priority mangle",
             "iifname \"tun0\" ct direction original ether saddr vmap { " + members +
                 " }\niifname \"c*\" ct direction reply meta mark set ct mark & 0xffff0000\n");
}

std::string nat_chains(const network_model& model) {
  std::string chains;
  std::string incoming;
  unsigned count = 0;
  for (const auto& [published, inner] : model.services) {
    const auto family = nft::family_word(inner.family);
    const auto name = "service" + std::to_string(count++);
    chains += nft::chain(name, {}, translation_rules(published, {}));
    for (const auto& address : {published.listen, inner})
      incoming += family + " daddr " + address.text() + " goto " + name + "\n";
  }
  auto outgoing = uplink_nat_rules(model);
  for (const auto* one : {&model.config.ipv4, &model.config.ipv6}) {
    if (!one->gateway) continue;
    const auto family = nft::family_word(one->gateway->host.family);
    const auto source = family + " saddr " + one->gateway->subnet().text();
    if (one->has_nat && !model.uplink) outgoing += "oifname \"out0\" " + source + " masquerade\n";
    if (!incoming.empty())  // a NIC that connects to a forward gets the replies through the router
      outgoing += "iifname \"c*\" oifname \"c*\" ct status dnat " + source + " snat " + family +
                  " to " + one->gateway->host.text() + "\n";
  }
  if (!incoming.empty())
    chains += nft::chain("incoming", "nat hook prerouting priority dstnat", incoming);
  return chains + nft::chain("outgoing", "nat hook postrouting priority srcnat", outgoing);
}

bool has_other_networks(const network_model& model) { return model.uplink || !model.peers.empty(); }

/// Returns the chains that set the lowest bit of the mark while a packet that leaves the network is
/// filtered. Its outgoing interface does not tell, because the tunnel also leads to the gateway of
/// an uplink. A peer reaches only the network itself, and only from its own addresses.
std::string boundary_chains(const network_model& model) {
  if (!has_other_networks(model)) return {};
  std::string rules = "oifname \"c*\" accept\n";
  for (const int family : {4, 6})
    if (const auto listed = nft::addresses(model.internal, family); !listed.empty())
      rules += "oifname \"tun0\" " + nft::family_word(family) + " daddr " + listed + " accept\n";
  return nft::chain("boundary", "filter hook forward priority filter - 1",
                    rules +
                        "iifname \"p*\" drop\niifname \"out0\" oifname \"p*\" drop\nmeta mark set "
                        "meta mark | 1\n") +
         nft::chain("unmark", "filter hook postrouting priority filter",
                    "meta mark set meta mark & 0xffff0000\n") +
         nft::chain("peer_guard", "filter hook prerouting priority raw",
                    "iifname \"p*\" fib saddr . iif oif missing drop\n");
}

/// Returns the nftables match for packets that isolated NICs send to the uplink; empty if no NIC is
/// isolated.
std::string from_isolated(const network_model& model) {
  std::string leaving =
      model.uplink ? R"(iifname "c*" oifname != "p*" meta mark & 1 == 1 )" : "oifname \"out0\" ";
  if (model.isolated == state::isolation::everybody) return leaving;
  std::vector<std::string> interfaces;
  interfaces.reserve(model.isolated_interfaces.size());
  for (const auto& name : model.isolated_interfaces) interfaces.push_back(nft::quoted(name));
  return interfaces.empty() ? "" : leaving + "iifname " + nft::one_or_set(interfaces) + " ";
}

/// Hashes the rules to a number from 1 to 65519. Different rules collide with a chance of 1 in
/// 65519.
std::string version_of(const std::string& rules) {
  constexpr std::size_t versions = 65519;
  return std::to_string(1 + std::hash<std::string>{}(rules) % versions);
}

struct stateless_filter {
  std::string chains;
  std::string sender;
  std::string receiver;
  std::string remember;
};

/// Returns the rules for connections that a stateless ACL rule has allowed. Their replies must pass
/// the ACLs of the same NIC in the opposite direction.
stateless_filter stateless_rules(const network_model& model, const acl_dialect& dialect) {
  const auto has_stateless = [](const auto& acl) {
    return acl.second &&
           (std::ranges::any_of(acl.second->ingress, &state::parsed_rule::is_stateless) ||
            std::ranges::any_of(acl.second->egress, &state::parsed_rule::is_stateless));
  };
  stateless_filter all;
  if (std::ranges::none_of(model.acls, has_stateless)) return all;
  const auto check_replies = [&](direction allowed, direction opposite, const std::string& name) {
    all.chains +=
        nft::chain("reply_" + name, {},
                   "jump " + name + "\n" + network_default(model, dialect, opposite) + "\n");
    const auto mark = std::to_string(stateless_mark | stateless_bit(allowed));
    return "ct direction reply ct state established ct mark & " + mark + " == " + mark +
           " goto reply_" + name + "\n";
  };
  all.sender = "iifname \"c*\" " + check_replies(direction::ingress, direction::egress, "egress");
  all.receiver =
      "oifname \"c*\" " + check_replies(direction::egress, direction::ingress, "ingress");
  all.chains += nft::chain("stateless_unmark", "filter hook postrouting priority filter",
                           "meta mark set meta mark & 0xffff0000\n");
  constexpr auto both = stateless_bit(direction::egress) | stateless_bit(direction::ingress);
  for (const auto bits :
       {stateless_bit(direction::egress), stateless_bit(direction::ingress), both})
    all.remember += "meta mark & " + std::to_string(both) + " == " + std::to_string(bits) +
                    " ct mark set ct mark & 0xffff0000 | " + std::to_string(stateless_mark | bits) +
                    " accept\n";
  return all;
}

std::string priority_chain(const network_model& model) {
  std::string rules;
  for (const auto& port : model.ports)
    for (const auto& interface : port.interfaces)
      if (port.priority != 0)
        rules += "iifname " + nft::quoted(interface.text()) + " meta priority set " +
                 std::to_string(port.priority) + "\n";
  return rules.empty() ? rules
                       : nft::chain("priorities", "filter hook forward priority mangle", rules);
}

std::string filter_chains(const network_model& model) {
  const acl_dialect dialect{
      .suffix = {},
      .drop = "goto do_drop",
      .reject = "goto do_reject",
      .to_network = has_other_networks(model) ? "meta mark & 1 == 0 " : "oifname != \"out0\" ",
      .selects_by_interface = true,
      .marks_stateless = true};
  const auto acls = compile_acls(model, dialect);
  const auto stateless = stateless_rules(model, dialect);
  auto objects = acls + stateless.chains;
  std::string sender;
  if (const auto isolated = from_isolated(model); !isolated.empty()) {
    objects += nft::chain("isolation", {}, isolation_rules(model.protect, dialect.reject));
    sender += isolated + "jump isolation\n";
  }
  const std::string to_nic = model.has_older_members ? dialect.to_network : "oifname \"c*\" ";
  std::string receiver;
  if (!acls.empty()) {
    sender += "iifname \"c*\" jump egress\niifname \"c*\" " +
              network_default(model, dialect, direction::egress) + "\n";
    // Accept the load balancer health checks, which come from the routers of the other members.
    receiver = "iifname \"tun0\" ip saddr " + hop_subnet4().text() + " accept\n" + to_nic +
               "jump ingress\n" + to_nic + network_default(model, dialect, direction::ingress) +
               "\n";
  }
  const auto version = version_of(objects + sender + receiver);
  const auto is_allowed = "ct mark & 0xffff == " + version + " accept\n";
  const auto remember = "ct mark set ct mark & 0xffff0000 | " + version + "\n";
  const std::string replies = "ct direction reply accept\nct state related accept\n";
  // A reply for a NIC on another member may enter through this member's uplink to the host. This
  // router has not seen that connection, so conntrack marks the reply as invalid.
  const std::string transit = "iifname \"out0\" oifname \"tun0\" ct state invalid ";
  const auto first =
      "iifname \"tun0\" oifname \"tun0\" drop\n"  // two members disagree about a NIC's place
      + is_allowed + "iifname \"out0\" ip saddr " + hop_subnet4().text() + " drop\n" + transit +
      (model.has_older_members && !acls.empty() ? "drop\n" : "accept\n") +
      "ct state invalid drop\nct direction reply ct mark & 0xffff == " + refused_mark + " drop\n" +
      stateless.sender + replies +
      "iifname \"out0\" oifname \"out0\" goto do_reject\n"  // the port is not forwarded
      +
      (model.uplink ? "" : "oifname \"out0\" ct state new tcp flags & (syn | ack) != syn drop\n") +
      sender;
  if (acls.empty())
    return objects + nft::chain("sender", "filter hook forward priority filter", first + remember);
  const auto decided = is_allowed + "ct state invalid accept\n" + replies;
  return objects + nft::chain("sender", "filter hook forward priority filter", first) +
         nft::chain("receiver", "filter hook forward priority filter + 1",
                    stateless.receiver + decided + receiver) +
         nft::chain("allowed", "filter hook forward priority filter + 2",
                    decided + stateless.remember + remember);
}

}  // namespace

std::string router_rules(const network_model& model) {
  return nft::table("inet muster", verdict_chains() + guard_chains() + return_path_chains(model) +
                                       nat_chains(model) + boundary_chains(model) +
                                       (model.uplink ? uplink_router_chains(model) : "") +
                                       priority_chain(model) + filter_chains(model));
}

}  // namespace muster::networks

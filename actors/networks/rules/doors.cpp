#include "actors/networks/rules/doors.hpp"

#include "actors/networks/rules/forward_rules.hpp"
#include "actors/networks/rules/mesh_ways.hpp"
#include "actors/state/networks/ports.hpp"
#include "schemas/applications.hpp"
#include "schemas/basic/ip_text.hpp"

#include <algorithm>
#include <cstdio>

namespace muster::networks {

namespace {

bool is_v4_door(const std::string& address) { return address.find(':') == std::string::npos; }
std::string family_word(const std::string& address) { return is_v4_door(address) ? "ip" : "ip6"; }

std::string inner_address(object_id number, bool is_v4) {
  constexpr std::uint64_t most = 8192;
  const auto n = number.value % most;
  if (is_v4) return "169.254." + std::to_string(96 + n / 256) + "." + std::to_string(n % 256);
  char text[32];
  (void)std::snprintf(text, sizeof text, "fd6d:7573:0:1::%x", static_cast<unsigned>(n));
  return text;
}

door door_of(const network_forward& f) {
  door d{f.name,
         inner_address(f.head.id, is_v4_door(f.name)),
         {},
         value_in(f.config, "target_address")};
  for (const auto& p : f.ports)
    for (const auto& w : ways_of(p.protocol, p.listen_port, p.target_address, p.target_port))
      d.ports.push_back({w.protocol, w.ports, {{w.target, w.new_port}}});
  return d;
}

/// A port of a load balancer is one of all backends that answer.
door door_of(const load_balancer& b, const std::set<std::string>& down) {
  door d{b.name, inner_address(b.head.id, is_v4_door(b.name)), {}, {}};
  for (const auto& p : b.ports) {
    const auto listens = state::parse_ports(p.listen_port);
    const auto ports = listens ? state::each_of(*listens) : std::vector<unsigned>{};
    for (std::size_t i = 0; i < ports.size(); ++i) {
      door_port one{p.protocol, std::to_string(ports[i]), {}};
      for (const auto& to : b.backends) {
        const auto own = state::parse_ports(to.target_port);
        if (!own || std::find(p.backends.begin(), p.backends.end(), to.name) == p.backends.end())
          continue;
        const auto targets = state::each_of(*own);
        const auto port = targets.empty() ? ports[i] : targets[targets.size() == 1 ? 0 : i];
        const door_target t{to.target_address, std::to_string(port)};
        if (!down.contains(p.protocol + " " + text_of(t))) one.targets.push_back(t);
      }
      if (!one.targets.empty()) d.ports.push_back(std::move(one));
    }
  }
  return d;
}

/// One asker stays with one target.
std::string translation(const std::string& family, const door_port& p) {
  if (p.targets.size() == 1) return " dnat " + family + " to " + text_of(p.targets[0]);
  std::string choice;
  for (std::size_t i = 0; i < p.targets.size(); ++i)
    choice += (i == 0 ? "" : ", ") + std::to_string(i) + " : " + p.targets[i].address + " . " +
              p.targets[i].port;
  return " dnat " + family + " to jhash " + family + " saddr . " + p.protocol + " sport mod " +
         std::to_string(p.targets.size()) + " seed 1 map { " + choice + " }";
}

}  // namespace

std::string text_of(const door_target& t) {
  if (t.port.empty()) return t.address;
  return (is_v4_door(t.address) ? t.address : "[" + t.address + "]") + ":" + t.port;
}

std::vector<door_port> doors_of(const load_balancer& b) { return door_of(b, {}).ports; }

std::vector<door> doors_of(const state_view& s, const network& n,
                           const std::set<std::string>& down) {
  const project_id within{n.head.id.value};
  std::vector<door> all;
  for (const auto& f : s.all<network_forward>(within)) all.push_back(door_of(f));
  for (const auto& b : s.all<load_balancer>(within))
    all.push_back(door_of(with_replicas(s, b), down));
  return all;
}

std::string door_chains(const std::vector<door>& all, const network& n,
                        const std::vector<member_id>& others) {
  std::string members;
  for (const auto id : others)
    members +=
        (members.empty() ? "" : ", ") + tunnel_mac(id) + " : " + std::to_string(id.value << 16);
  std::string text = "chain ways {\ntype filter hook prerouting priority mangle;\n";
  if (!members.empty())
    text +=
        "iifname \"tun0\" ct direction original ct mark set ether saddr map { " + members + " }\n";
  text += "iifname \"c*\" ct direction reply meta mark set ct mark & 0xffff0000\n}\n";
  std::string ways;
  std::string backs;
  for (const auto& d : all) {
    const auto family = family_word(d.listen);
    const auto to = family + " daddr { " + d.listen + ", " + d.inner + " }";
    for (const auto& p : d.ports)
      ways += to + " " + p.protocol + " dport " + p.ports + translation(family, p) + "\n";
    if (!d.target.empty()) ways += to + " dnat " + family + " to " + d.target + "\n";
  }
  // Who asks itself by way of a door has to be answered by the router.
  for (const auto& [family, key] : {std::pair{"ip", "ipv4.address"}, {"ip6", "ipv6.address"}})
    if (const auto gateway = value_in(n.config, key); ip_text::parse(gateway))
      backs += "iifname \"c*\" oifname \"c*\" ct status dnat " + std::string(family) + " saddr " +
               ip_text::range_of(gateway) + " snat " + family + " to " +
               ip_text::without_bits(gateway) + "\n";
  if (ways.empty()) return text;
  return text + "chain doors {\ntype nat hook prerouting priority dstnat;\n" + ways +
         "}\nchain backs {\ntype nat hook postrouting priority srcnat;\n" + backs + "}\n";
}

std::string host_doors_text(const std::vector<door>& all,
                            const std::function<bool(const std::string&)>& is_own) {
  std::string text;
  for (const auto& d : all) {
    const auto family = family_word(d.listen);
    const auto to = family + " daddr " + d.listen;
    const auto there = " dnat " + family + " to " + d.inner + "\n";
    if (!d.target.empty() && !is_own(d.listen)) {
      text += to + there;
      continue;
    }
    for (const auto& p : d.ports) text += to + " " + p.protocol + " dport " + p.ports + there;
  }
  return text;
}

}  // namespace muster::networks

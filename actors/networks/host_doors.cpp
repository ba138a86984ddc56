#include "actors/networks/host_doors.hpp"

#include "actors/instances/devices/ends/link_commands.hpp"
#include "actors/networks/encryption/wireguard_text.hpp"
#include "actors/networks/firewall.hpp"
#include "actors/networks/rules/mesh_ways.hpp"
#include "storage/disk/sha256.hpp"
#include "storage/identity.hpp"

#include <algorithm>
#include <fstream>
#include <unistd.h>

namespace muster::networks {

namespace {

constexpr auto own_table_looked_at_every = std::chrono::seconds(2);

std::string mark_of_doors(const std::string& data_dir) { return data_dir + "/networks/.doors"; }

std::string own_table(const std::string& data_dir) {
  return "muster_" + sha256_hex(data_dir).substr(0, 8);
}

std::string own_rules(const std::string& data_dir, const acting_member& me, unsigned port,
                      const std::string& doors) {
  const auto table = "inet " + own_table(data_dir);
  std::string v4;
  std::string v6;
  std::string ports;
  for (const auto& m : me.view->all<member>())
    if (const auto peer = peer_of(m)) {
      auto& all = peer->address.find(':') == std::string::npos ? v4 : v6;
      all += (all.empty() ? "" : ", ") + peer->address;
      ports += (ports.empty() ? "" : ", ") + std::to_string(peer->port);
    }
  const auto dport = "udp dport " + std::to_string(port);
  std::string text = "add table " + table + "\ndelete table " + table + "\ntable " + table +
                     " {\nchain tunnel {\ntype filter hook input priority -1;\n";
  // What containers send to the port of a tunnel would come there with this member's address.
  std::string passing;
  for (const auto& [family, name, all] : {std::tuple{"ip", "ipv4", &v4}, {"ip6", "ipv6", &v6}}) {
    if (port == 0) break;
    if (all->empty()) {
      text += "meta nfproto " + std::string(name) + " " + dport + " drop\n";
      continue;
    }
    const auto members = "{ " + *all + " } ";
    for (const char* end : {" saddr != ", " daddr != "})
      text += dport + " " + family + end + members + "drop\n";
    const auto to_a_tunnel = "udp dport { " + ports + " } " + family + " daddr " + members;
    passing += to_a_tunnel + family + " saddr != " + members + "drop\n" + to_a_tunnel +
               "iifname \"muo*\" drop\n";
  }
  text += "}\nchain passing {\ntype filter hook forward priority -1;\n" + passing;
  if (!doors.empty())
    text += "}\nchain coming {\ntype nat hook prerouting priority dstnat;\n" + doors +
            "}\nchain own {\ntype nat hook output priority -100;\n" + doors;
  return text + "}\nchain out {\ntype nat hook postrouting priority srcnat;\n" +
         "iifname \"muo*\" oifname != \"muo*\" ip saddr 169.254.64.0/18 masquerade\n" +
         "iifname \"muo*\" oifname != \"muo*\" ip6 saddr fd6d:7573::/64 masquerade\n}\n}\n";
}

}  // namespace

status host_doors::open(const std::string& data_dir, const acting_member& me,
                        const std::string& doors) {
  const auto own = me.view->row<member>({}, {me.self.value});
  const auto here = own ? peer_of(*own) : std::nullopt;
  const auto port = here ? here->port : 0;
  const auto now = std::chrono::steady_clock::now();
  if (now - looked_at_ >= own_table_looked_at_every) {  // `nft flush ruleset` takes it along
    looked_at_ = now;
    if (!instances::run({"nft", "list", "chain", "inet", own_table(data_dir), "tunnel"}))
      loaded_.clear();
  }
  if (auto text = own_rules(data_dir, me, port, doors); text != loaded_) {
    std::ofstream("/proc/sys/net/ipv4/ip_forward") << "1\n";
    if (auto noted = storage::write_passing_file(mark_of_doors(data_dir), {}); !noted) return noted;
    if (auto done = load_rules(data_dir, text); !done) return done;
    loaded_ = std::move(text);
  }
  std::vector<unsigned> ports;
  if (here) ports.push_back(port);
  const auto all = me.view->all<network>();
  if (here && std::any_of(all.begin(), all.end(), is_encrypted))
    ports.push_back(wireguard_port(*here));
  if (others_ && others_->ports() != ports) {
    const auto before = others_->ports();
    others_.reset();
    for (const auto one : before)
      if (std::count(ports.begin(), ports.end(), one) == 0)
        other_firewalls::take_back("dport " + std::to_string(one) + " ");
  }
  if (!others_) others_.emplace(std::move(ports));
  return ok();
}

bool host_doors::is_open(const std::string& data_dir) {
  return ::access(mark_of_doors(data_dir).c_str(), F_OK) == 0;
}

void host_doors::close(const std::string& data_dir) {
  loaded_.clear();
  ::unlink(mark_of_doors(data_dir).c_str());
  others_.reset();
  (void)instances::run({"nft", "delete", "table", "inet", own_table(data_dir)}).ok();
  other_firewalls::take_back();
}

}  // namespace muster::networks

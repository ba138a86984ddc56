#include "actors/instances/devices/vlans.hpp"

#include "actors/instances/box/process.hpp"
#include "actors/instances/devices/ends/link_commands.hpp"
#include "storage/disk/sha256.hpp"

#include <fstream>
#include <net/if.h>
#include <sstream>

namespace muster::instances {

namespace {

std::string vlan_parent(const nic& n) { return n.vlan.substr(0, n.vlan.rfind('.')); }
std::string vlan_number(const nic& n) { return n.vlan.substr(n.vlan.rfind('.') + 1); }

/// The word behind `key` in what `ip` shows of an interface; empty: there is none.
std::string link_detail(const std::string& link, std::string_view key) {
  const auto shown =
      run_program({"ip", "-d", "link", "show", "dev", link}, std::chrono::seconds(10));
  std::istringstream words(shown ? *shown : std::string{});
  for (std::string word; words >> word;)
    if (word == key && words >> word) return word;
  return {};
}

/// A bridge of somebody else is not changed: tagged packets would stop passing it.
status have_bridge_filter(const std::string& bridge) {
  if (link_detail(bridge, "vlan_filtering") == "1") return ok();
  if (!link_detail(bridge, "alias").starts_with("muster:"))
    return fail(errc::refused, "the bridge does not keep VLANs apart: `ip link set dev " + bridge +
                                   " type bridge vlan_filtering 1`");
  return run({"ip", "link", "set", "dev", bridge, "type", "bridge", "vlan_filtering", "1"});
}

status have_vlan_link(const nic& n) {
  auto made = run({"ip", "link", "add", "link", vlan_parent(n), "name", n.link, "type", "vlan",
                   "id", vlan_number(n)});
  if (!made && link_detail(n.link, "id") != vlan_number(n)) return made;
  // The server itself is not in it.
  if (made) std::ofstream("/proc/sys/net/ipv6/conf/" + n.link + "/accept_ra") << "0\n";
  if (made && n.type != routed_type)
    (void)run({"ip", "link", "set", "dev", n.link, "addrgenmode", "none"}).ok();
  if (auto up = run({"ip", "link", "set", "dev", vlan_parent(n), "up"}); !up) return up;
  return run({"ip", "link", "set", "dev", n.link, "up"});
}

std::vector<command_words> port_commands(const nic& n) {
  if (n.vlan.empty() || n.type != "veth") return {};
  std::vector<command_words> all{
      {"bridge", "vlan", "add", "dev", n.host_name, "vid", vlan_number(n), "pvid", "untagged"}};
  if (const auto usual = link_detail(n.link, "vlan_default_pvid");
      usual != "0" && usual != vlan_number(n))
    all.push_back({"bridge", "vlan", "del", "dev", n.host_name, "vid", usual});
  return all;
}

}  // namespace

void put_into_vlan(nic& n, const std::string& number) {
  if (number.empty() || n.link.empty() || n.type == wire_type) return;
  n.vlan = n.link + "." + number;
  if (n.type == "veth") return;
  n.link =
      n.vlan.size() < IFNAMSIZ ? n.vlan : "muv" + sha256_hex(n.link).substr(0, 7) + "." + number;
}

status prepare_vlan(const nic& n) {
  if (n.vlan.empty()) return ok();
  const auto there = n.type == "veth" ? have_bridge_filter(n.link) : have_vlan_link(n);
  if (there) return ok();
  return fail(errc::refused, "no VLAN " + vlan_number(n) + " on " + vlan_parent(n) +
                                 " (it needs a kernel with 8021q): " + there.error().detail);
}

status join_vlan(const nic& n) {
  for (const auto& command : port_commands(n))
    if (auto done = run(command); !done) return done;
  return ok();
}

std::vector<std::string> vlan_hooks(const nic& n) {
  std::vector<std::string> all;
  for (const auto& command : port_commands(n)) {
    // A shell of its own: liblxc adds arguments.
    std::string line = "/bin/sh -c 'PATH=/usr/sbin:/usr/bin:/sbin:/bin";
    for (const auto& word : command) line += " " + word;
    all.push_back(line + "'");
  }
  return all;
}

}  // namespace muster::instances

#include "actors/keeper/networks/bridge.hpp"

#include "actors/instances/box/process.hpp"
#include "actors/instances/container_files.hpp"
#include "actors/instances/devices/ends/host_end.hpp"
#include "actors/instances/devices/fit.hpp"
#include "actors/instances/devices/vlans.hpp"
#include "actors/keeper/networks/addresses.hpp"
#include "actors/keeper/networks/chains.hpp"
#include "actors/keeper/networks/dhcp.hpp"
#include "actors/networks/firewall.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/relations/identities.hpp"
#include "storage/disk/sha256.hpp"
#include "storage/identity.hpp"

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <net/if.h>
#include <sstream>
#include <unistd.h>

namespace muster::keeper {

namespace {

using namespace std::chrono_literals;
constexpr auto time_max = 10s;

status run(std::vector<std::string> command) {
  auto done = instances::run_program(command, time_max);
  return done ? ok() : status(done.error());
}

/// What tells a bridge of this member from others: several members can share a host.
std::string mark_of(const wish& w) {
  return "muster:" + std::to_string(std::hash<std::string>{}(w.data_dir) % 1'000'000'007);
}

bool is_ours(const wish& w) {
  auto shown = instances::run_program({"ip", "-o", "link", "show", "dev", w.name}, time_max);
  return shown && shown->find(mark_of(w)) != std::string::npos;
}

/// Stays the same when the server starts anew: a bridge without one takes that of a port.
std::string own_address(const wish& w) {
  const auto hash = sha256_hex(w.cluster + "/" + w.server + "/" + w.name);
  return made_up_addresses + hash.substr(0, 2) + ":" + hash.substr(2, 2) + ":" + hash.substr(4, 2);
}

status make_link(const wish& w) {
  if (::if_nametoindex(w.name.c_str()) != 0) {
    if (is_ours(w)) return ok();
    return fail(errc::refused, "Network interface \"" + w.name + "\" already exists");
  }
  // It gets its name when it is marked: cut short, one without a mark would be a stranger's.
  const auto unmarked = "mu" + sha256_hex(mark_of(w)).substr(0, 10);
  (void)run({"ip", "link", "del", "dev", unmarked}).ok();
  if (auto made =
          run({"ip", "link", "add", "dev", unmarked, "address", own_address(w), "type", "bridge"});
      !made)
    return made;
  if (auto told = run({"ip", "link", "set", "dev", unmarked, "alias", mark_of(w)}); !told)
    return told;
  return run({"ip", "link", "set", "dev", unmarked, "name", w.name});
}

std::vector<std::string> words_of(std::string text) {
  for (auto& c : text)
    if (c == ',') c = ' ';
  std::istringstream in(text);
  std::vector<std::string> words;
  for (std::string word; in >> word;) words.push_back(word);
  return words;
}

status set_ports(const wish& w) {
  const auto wanted = words_of(w.value("bridge.external_interfaces"));
  if (w.before)
    for (const auto& port : words_of(value_in(*w.before, "bridge.external_interfaces")))
      if (std::find(wanted.begin(), wanted.end(), port) == wanted.end())
        (void)run({"ip", "link", "set", "dev", port, "nomaster"}).ok();
  for (const auto& port : wanted) {
    if (::if_nametoindex(port.c_str()) == 0)
      return fail(errc::refused, "External interface \"" + port + "\" not found");
    if (auto set = run({"ip", "link", "set", "dev", port, "master", w.name}); !set) return set;
    if (auto up = run({"ip", "link", "set", "dev", port, "up"}); !up) return up;
  }
  return ok();
}

bool is_address(const std::string& text) { return !text.empty() && text != "none"; }

status set_addresses(const wish& w) {
  for (const char* key : {"ipv4.address", "ipv6.address"}) {
    const auto wanted = w.value(key);
    const auto at = w.before ? w.before->find(key) : string_map::const_iterator{};
    if (w.before && at != w.before->end() && at->second != wanted && is_address(at->second))
      (void)run({"ip", "addr", "del", at->second, "dev", w.name}).ok();
    if (!is_address(wanted)) continue;
    std::vector<std::string> command{"ip", "addr", "replace", wanted, "dev", w.name};
    // It is ours alone, and waits for nobody: a bridge without members hears no answer.
    if (wanted.find(':') != std::string::npos) command.emplace_back("nodad");
    if (auto set = run(command); !set) return set;
  }
  return ok();
}

std::string table_of(const wish& w) { return "muster_" + w.name; }

void drop_nat(const wish& w) {
  for (const char* family : {"ip", "ip6"})
    (void)run({"nft", "delete", "table", family, table_of(w)}).ok();
}

/// What leaves the subnet goes out under the server's address.
status translate(const wish& w, const std::string& family, const std::string& range) {
  const auto own = w.value(family == "ip" ? "ipv4.nat.address" : "ipv6.nat.address");
  const auto table = family + " " + table_of(w);
  return run({"nft", "add table " + table + "; add chain " + table +
                         " outgoing { type nat hook postrouting priority srcnat; }; add rule " +
                         table + " outgoing " + family + " saddr " + range + " " + family +
                         " daddr != " + range + " " +
                         (own.empty() ? "masquerade" : "snat to " + own)});
}

status set_nat(const wish& w) {
  drop_nat(w);
  const auto net = parse_subnet(w.value("ipv4.address"));
  if (net && units::is_true(w.value("ipv4.nat"))) {
    std::ofstream("/proc/sys/net/ipv4/ip_forward") << "1\n";
    const auto range = dotted(net->network()) + "/" + std::to_string(net->bits);
    if (auto set = translate(w, "ip", range); !set) return set;
  }
  const auto v6 = w.value("ipv6.address");
  if (!is_address(v6)) return ok();
  forward_v6();
  return units::is_true(w.value("ipv6.nat")) ? translate(w, "ip6", v6) : ok();
}

status set_link(const wish& w) {
  const auto mtu = w.value("bridge.mtu", "1500");
  // A bridge takes the least MTU of its ports until somebody changes it: the same one is no change.
  const auto another = std::to_string(units::number(mtu).value_or(0) + 1);
  (void)run({"ip", "link", "set", "dev", w.name, "mtu", another}).ok();
  std::vector<std::string> command{"ip", "link", "set", "dev", w.name, "up", "mtu", mtu};
  const bool had_another = w.before && !value_in(*w.before, "bridge.hwaddr").empty();
  if (const auto address = w.value("bridge.hwaddr", had_another ? own_address(w) : "");
      !address.empty())
    command.insert(command.end(), {"address", address});
  return run(command);
}

/// The server's firewall sees what passes between two containers of a bridge with rules, and of no
/// other.
status let_rules_see(const wish& w) {
  const bool has_rules = !w.value("security.acls").empty();
  const bool had_rules = !w.before || !value_in(*w.before, "security.acls").empty();
  const std::string switches = "/proc/sys/net/bridge/bridge-nf-call-";
  if (!has_rules && !had_rules) return ok();
  if (::access((switches + "iptables").c_str(), F_OK) != 0) {
    if (!has_rules) return ok();
    if (auto loaded = run({"modprobe", "br_netfilter"}); !loaded)
      return fail(errc::refused,
                  "security.acls needs the kernel module br_netfilter: " + loaded.error().detail);
    // Loaded, it begins with all bridges of the server.
    for (const char* of : {"iptables", "ip6tables", "arptables"})
      std::ofstream(switches + of) << "0\n";
  }
  const char* is_on = has_rules ? "1" : "0";
  return run({"ip", "link", "set", "dev", w.name, "type", "bridge", "nf_call_iptables", is_on,
              "nf_call_ip6tables", is_on});
}

/// The server takes no address from what a container on the bridge announces, and without one of
/// ours it cannot be reached there by one that can be guessed.
status set_v6(const wish& w) {
  const auto at = "/proc/sys/net/ipv6/conf/" + w.name;
  for (const char* key : {"/accept_ra", "/autoconf"}) std::ofstream(at + key) << "0\n";
  std::ofstream(at + "/disable_ipv6") << (is_address(w.value("ipv6.address")) ? "0\n" : "1\n");
  return ok();
}

status make(const wish& w) {
  for (const auto step :
       {make_link, set_v6, let_rules_see, set_ports, set_link, set_addresses, set_nat, serve_dhcp})
    if (auto done = step(w); !done) return done;
  return ok();
}

/// Somebody has deleted it: containers that run have lost their place on it.
void join_again(const wish& w) {
  std::error_code none;
  for (const auto& folder : std::filesystem::directory_iterator(w.data_dir + "/containers", none)) {
    const auto text = storage::read_file(folder.path().string() + instances::devices_name);
    const auto has = text ? instances::decode_wish(*text) : text.error();
    if (!has) continue;
    const auto who = instances::load_container_identity(folder.path());
    for (const auto& n : has->what.nics)
      if (n.link == w.name && !n.host_name.empty() && ::if_nametoindex(n.host_name.c_str()) != 0 &&
          who && instances::is_own_end(who->instance, n) && instances::prepare_vlan(n) &&
          run({"ip", "link", "set", "dev", n.host_name, "master", w.name}))
        (void)instances::join_vlan(n).ok();
  }
}

status remove_bridge(const wish& w) {
  if (::geteuid() != 0) return ok();  // it was never made
  end_dhcp(w);
  drop_nat(w);
  networks::drop_rules(w.data_dir, w.name);
  if (::if_nametoindex(w.name.c_str()) == 0 || !is_ours(w)) return ok();
  return run({"ip", "link", "del", "dev", w.name});
}

/// It keeps its ports and addresses.
status rename_bridge(const wish& old, const wish& next) {
  if (::if_nametoindex(old.name.c_str()) == 0 || !is_ours(old)) return ok();
  (void)run({"ip", "link", "set", "dev", old.name, "down"}).ok();
  auto named = run({"ip", "link", "set", "dev", old.name, "name", next.name});
  if (named) return named;
  (void)make(old).ok();
  return fail(errc::refused, "the bridge is still called " + old.name + " (" +
                                 named.error().detail + "): choose another name");
}

result<string_map> make_bridge(const wish& w) {
  if (::geteuid() != 0)
    return fail(errc::refused, "a bridge needs root: this server runs as an ordinary user");
  const bool was_there = ::if_nametoindex(w.name.c_str()) != 0;
  auto made = make(w);
  if (made && !was_there) join_again(w);
  if (made) return string_map{};
  if (!was_there) (void)remove_bridge(w).ok();
  return made.error();
}

std::string kept_from_bridge(const std::string& name) {
  const auto shown = [](std::vector<std::string> what) {
    what.insert(what.begin(), {"nft", "list"});
    const auto text = instances::run_program(what, time_max);
    return text ? *text : std::string{};
  };
  for (const auto& c : dropping_chains(shown({"chains"})))
    if (shown({"table", c.family, c.table}).find('"' + name + '"') == std::string::npos)
      return "The chain " + c.name + " of the firewall (table " + c.family + " " + c.table +
             ") drops what it does not know, and no rule there names " + name +
             ": containers on it may get no address, or reach nobody";
  return {};
}

}  // namespace

/// A server that forwards would not take routes from its routers any more. Interfaces that come
/// later, and wires to containers, take none.
void forward_v6() {
  if (forwards_v6()) return;
  std::error_code none;
  for (const auto& on : std::filesystem::directory_iterator("/proc/sys/net/ipv6/conf", none)) {
    const auto name = on.path().filename().string();
    const auto forwards = storage::read_file(on.path() / "forwarding");
    if (name == "default" || name == "all" || name.starts_with("veth") || name.starts_with("muo") ||
        (forwards && *forwards == "1\n"))
      continue;
    const auto taken = on.path() / "accept_ra";
    const auto now = storage::read_file(taken);
    if (now && *now == "1\n") std::ofstream(taken) << "2\n";
  }
  std::ofstream("/proc/sys/net/ipv6/conf/all/forwarding") << "1\n";
}

bool forwards_v6() {
  const auto now = storage::read_file("/proc/sys/net/ipv6/conf/all/forwarding");
  return now && *now == "1\n";
}

network_driver bridge_driver() {
  network_driver d;
  d.name = "bridge";
  d.keys = bridge_keys();
  d.fill = fill_bridge;
  d.check = check_bridge;
  d.make = make_bridge;
  d.remove = remove_bridge;
  d.rename = rename_bridge;
  d.missing = missing_of_bridge;
  d.kept_from = kept_from_bridge;
  d.leases = leases_on;
  return d;
}

}  // namespace muster::keeper

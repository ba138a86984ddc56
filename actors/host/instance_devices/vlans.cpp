#include "actors/host/instance_devices/vlans.hpp"

#include "actors/host/instance_devices/interfaces.hpp"
#include "schemas/net/ports.hpp"
#include "storage/disk/sha256.hpp"

#include <net/if.h>

namespace muster::instances {

namespace {

constexpr const char* exclusive_vlan_alias = "muster: VLAN of a physical NIC";

std::string vlan_parent(const nic& n) { return n.vlan ? n.vlan->parent : ""; }
std::string vlan_number(const nic& n) {
  return n.vlan && n.vlan->id ? std::to_string(*n.vlan->id) : "none";
}

/// Enables VLAN filtering on a bridge. Fails for a bridge that muster did not create, because
/// tagged packets would stop passing that bridge.
status enable_vlan_filtering(const std::string& name) {
  const auto bridge = read_interface({}, name);
  MUSTER_TRY(bridge);
  if (bridge->filters_vlans) return ok();
  if (!bridge->alias.starts_with("muster:"))
    return fail(errc::refused, "VLAN filtering is disabled on the bridge: run `ip link set dev " +
                                   name + " type bridge vlan_filtering 1`");
  return host_net::set_link({}, name, {"type", "bridge", "vlan_filtering", "1"});
}

/// Keeps the host from getting IPv6 addresses in the VLAN.
status keep_host_out_of_vlan(const nic& n) {
  const auto setting = "ipv6/conf/" + n.link + "/accept_ra";
  if (!host_net::sysctl({}, setting)) return ok();  // the interface has no IPv6
  if (auto set = host_net::set_sysctl({}, setting, "0"); !set || n.type == nic_type::routed)
    return set;
  return host_net::set_link({}, n.link, {"addrgenmode", "none"});
}

status ensure_vlan_link(nic n) {
  n.link = parent_link(n);
  auto made = host_net::add_link({}, n.link,
                                 {"link", vlan_parent(n), "type", "vlan", "id", vlan_number(n)});
  if (made) {
    MUSTER_TRY(keep_host_out_of_vlan(n));
    if (n.type == nic_type::physical)
      MUSTER_TRY(host_net::set_link({}, n.link, {"alias", exclusive_vlan_alias}));
  } else if (const auto there = read_interface({}, n.link);
             !there || std::to_string(there->tag) != vlan_number(n)) {
    return made;
  }
  MUSTER_TRY(host_net::set_link({}, vlan_parent(n), {"up"}));
  if (n.has_gvrp) MUSTER_TRY(host_net::set_link({}, n.link, {"type", "vlan", "gvrp", "on"}));
  return host_net::set_link({}, n.link, {"up"});
}

}  // namespace

void assign_vlan(nic& n, const std::string& text) {
  if (text.empty() || n.link.empty() || n.type == nic_type::overlay) return;
  // An invalid VLAN id becomes 0, which `prepare_vlan` refuses when the instance starts.
  constexpr unsigned vlan_max = 4094;
  n.vlan = nic_vlan{n.link, std::nullopt};
  if (text != "none" || n.type != nic_type::veth)
    n.vlan->id = net::parse_number(text, vlan_max, net::number_syntax::lenient).value_or(0);
  if (n.type == nic_type::veth) return;
  const auto suffix = "." + vlan_number(n);
  if (n.link.size() + suffix.size() >= IFNAMSIZ) n.link = "muv" + sha256_hex(n.link).substr(0, 7);
  n.link += suffix;
}

std::optional<vlan_link> read_vlan(const std::string& name) {
  const auto link = read_interface({}, name);
  if (!link || link->kind != "vlan") return std::nullopt;
  char parent[IF_NAMESIZE] = "";
  return vlan_link{::if_indextoname(link->peer, parent) ? parent : "", link->tag};
}

std::string parent_link(const nic& n) {
  if (!n.vlan || n.type == nic_type::veth || interface_index({}, n.link) != 0) return n.link;
  const auto parent = interface_index({}, vlan_parent(n));
  if (const auto all = host_net::links({}))
    for (const auto& one : *all)
      if (one.kind == "vlan" && one.peer == parent && std::to_string(one.tag) == vlan_number(n))
        return one.name;
  return n.link;
}

status prepare_vlan(const nic& n) {
  if (!n.vlan) return n.tagged_vlans.empty() ? ok() : enable_vlan_filtering(n.link);
  if (n.vlan->id == 0U) return fail(errc::bad_request, "Invalid \"vlan\": use 1 to 4094");
  const auto there = n.type == nic_type::veth ? enable_vlan_filtering(n.link) : ensure_vlan_link(n);
  if (there) return ok();
  if (interface_index({}, vlan_parent(n)) == 0)
    return fail(errc::refused,
                "the parent interface " + vlan_parent(n) + " does not exist on this server");
  return fail(errc::refused, "cannot create VLAN " + vlan_number(n) + " on " + vlan_parent(n) +
                                 " (the kernel module 8021q is required): " + there.error().detail);
}

status join_vlan(const nic& n) {
  if ((!n.vlan && n.tagged_vlans.empty()) || n.type != nic_type::veth) return ok();
  const auto bridge = read_interface({}, n.link);
  MUSTER_TRY(bridge);
  auto commands = host_net::batch::for_bridges();
  const auto usual = std::to_string(bridge->default_vlan);
  const auto untagged = !n.vlan ? usual : vlan_number(n);
  if (usual != "0" && usual != untagged)
    commands.add({"vlan", "del", "dev", n.host_name, "vid", usual});
  for (const auto& range : n.tagged_vlans)
    commands.add({"vlan", "add", "dev", n.host_name, "vid", range.text()});
  if (untagged != "none" && untagged != "0")
    commands.add({"vlan", "add", "dev", n.host_name, "vid", untagged, "pvid", "untagged"});
  return commands.run({});
}

status configure_bridge_port(const nic& n) {
  if (n.mode == nic_mode::isolated)
    MUSTER_TRY(host_net::set_link({}, n.host_name, {"type", "bridge_slave", "isolated", "on"}));
  return join_vlan(n);
}

status delete_exclusive_vlan(const std::string& name) {
  const auto link = read_interface({}, name);
  return link && link->kind == "vlan" && link->alias == exclusive_vlan_alias
             ? delete_interface({}, name)
             : ok();
}

}  // namespace muster::instances

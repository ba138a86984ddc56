#include "actors/state/instance_references.hpp"

#include "actors/state/device_claims.hpp"
#include "actors/state/network_users.hpp"
#include "actors/state/networks/acls.hpp"
#include "actors/state/networks/host_conflicts.hpp"
#include "actors/state/networks/network_checks.hpp"
#include "actors/state/networks/peers.hpp"
#include "actors/state/networks/uplink_checks.hpp"
#include "actors/state/restrictions/redaction.hpp"
#include "actors/state/restrictions/restrictions.hpp"
#include "actors/state/volumes.hpp"
#include "schemas/applications.hpp"
#include "schemas/attached_volumes.hpp"
#include "schemas/basic/quotes.hpp"
#include "schemas/basic/text_rules.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/config_key.hpp"
#include "schemas/features.hpp"
#include "schemas/intent.hpp"
#include "schemas/net/network_config.hpp"
#include "schemas/network_kinds.hpp"
#include "schemas/projects.hpp"
#include "schemas/relations/identities.hpp"
#include "schemas/shared_pools.hpp"
#include "schemas/volume_replicas.hpp"

#include <algorithm>

namespace muster::state {

namespace {

/// An instance's expanded configuration after and before a change.
struct instance_change {
  const instance& row;
  expanded now;
  expanded was;
  bool is_renamed = false;
  /// If the instance changes because one of its profiles changes: the new version of that profile.
  /// Otherwise null.
  const profile* under = nullptr;
};

failure bad_device(const std::string& name, const std::string& why) {
  return fail(errc::bad_request,
              "Invalid devices: Device validation failed for " + in_quotes(name) + ": " + why);
}

status check_profiles(const state_view& s, const instance* old, const instance& next) {
  const auto home = home_of(s, next.head.project, "profiles");
  const bool had_same = old && home == home_of(s, old->head.project, "profiles");
  for (const auto& name : next.profiles)
    if (!s.find(table::profile, home, name) &&
        !(had_same &&
          std::find(old->profiles.begin(), old->profiles.end(), name) != old->profiles.end()))
      return fail(errc::refused, "Requested profile " + in_quotes(name) + " doesn't exist");
  return ok();
}

/// Checks that the volume of a disk device exists on the instance's member, because volumes are not
/// accessible over the network.
status check_volume(const state_view& s, const instance_change& i, const std::string& name,
                    const string_map& device) {
  const auto source = value_in(device, "source");
  const auto pool = value_in(device, "pool");
  if (value_in(device, "type") != "disk" || source.empty() || pool.empty()) return ok();
  const auto all =
      volumes_named(s, home_of(s, i.row.head.project, "storage.volumes"), pool, source);
  const bool is_part = source.find('/') != source.npos;
  const auto level = s.cluster_level();
  if (all.empty() || (is_part && !supports(level, feature::volume_subpaths)))
    return bad_device(name, "Storage volume " + in_quotes(source) + " not found");
  const bool is_here = std::any_of(
      all.begin(), all.end(), [&](const volume& v) { return is_usable_on(s, v, i.row.owner); });
  if (!i.row.owner || is_here || !units::flag(value_in(device, "required")).value_or(true))
    return ok();
  const auto name_of_member = [&](member_id id) {
    return in_quotes(s.row<member>({}, {id.value}).value_or(member{}).name);
  };
  return bad_device(name, "Storage volume " + in_quotes(source) + " is on " +
                              name_of_member(all.front().owner) + ", and " +
                              (i.under ? "an instance" : "the instance " + in_quotes(i.row.name)) +
                              " on " + name_of_member(i.row.owner) + ": move one of them first");
}

bool has(const device_map& devices, const std::string& link, const char* key,
         const std::string& value) {
  return std::any_of(devices.begin(), devices.end(), [&](const auto& device) {
    const auto theirs = units::words(text_rules::lower(net::nic_address(device.second, key)));
    return link_of(device.second) == link &&
           std::find(theirs.begin(), theirs.end(), value) != theirs.end();
  });
}

bool is_taken(const state_view& s, const instance_change& i, const std::string& link,
              const char* key, const std::string& address) {
  bool is_had = false;
  const auto look = [&](const instance& other) {
    is_had = is_had || (other.head.id != i.row.head.id &&
                        refer_to_same_network(s, i.row.head.project, other.head.project, link) &&
                        has(expand(s, other, i.under).devices, link, key, address));
  };
  each_user_of(s, by_address(link, address), look);
  const auto on = find_network(s, i.row.head.project, link);
  const auto lease = on ? s.by_name<network_lease>({on->head.id.value}, address) : std::nullopt;
  if (i.under && has(i.under->devices, link, key, address)) each_user_of_profile(s, *i.under, look);
  return is_had || (lease && lease->holder != i.row.head.id);
}

/// Checks that a NIC's addresses are unique. DHCP gives an address to only one NIC, which it
/// identifies by MAC address.
/// @param before the device before the change. Addresses that have not changed are not checked, so
/// an existing duplicate does not block other changes
status check_addresses(const state_view& s, const instance_change& i, const std::string& name,
                       const string_map& device, const string_map& before) {
  const auto link = link_of(device);
  if (link.empty()) return ok();  // the NIC shares no network with other NICs
  const bool may_be_none = supports(s, feature::nic_options);
  for (const auto& [key, what] : {std::pair{"ipv4.address", "IP"}, std::pair{"hwaddr", "MAC"}}) {
    const auto all = text_rules::lower(value_in(device, key));
    if (all.empty() || (all == "none" && may_be_none)) continue;
    if (link_of(before) == link && text_rules::lower(value_in(before, key)) == all) continue;
    for (const auto& address : units::words(net::nic_address(device, key)))
      if (is_taken(s, i, link, key, text_rules::lower(address)))
        return bad_device(name, std::string(what) + " address " + in_quotes(address) +
                                    " already defined on another NIC");
  }
  return ok();
}

/// Returns whether the network resolves the names of its instances.
bool resolves_instance_names(const state_view& s, project_id of, const std::string& link) {
  const auto n = find_network(s, of, link);
  if (!n || !kind_of_network(n->type).has_dhcp_and_dns || value_in(n->config, "dns.mode") == "none")
    return false;
  return std::any_of(n->config.begin(), n->config.end(), [](const auto& item) {
    return (item.first == "ipv4.address" || item.first == "ipv6.address") &&
           item.second.find('/') != std::string::npos;
  });
}

bool is_attached_to(const device_map& devices, const std::string& link) {
  return std::any_of(devices.begin(), devices.end(), [&](const auto& device) {
    return value_in(device.second, "type") == "nic" && link_of(device.second) == link;
  });
}

/// Checks that the instance's DNS name is unique on the network. Otherwise the name would resolve
/// to whichever instance came last.
status check_dns_name(const state_view& s, const instance_change& i, const string_map& device) {
  const auto link = link_of(device);
  const bool is_new = i.is_renamed || !is_attached_to(i.was.devices, link);
  if (value_in(device, "type") != "nic" || !is_new ||
      !resolves_instance_names(s, i.row.head.project, link))
    return ok();
  for (const auto& other : s.referring<instance>(by_dns_name(i.row.name)))
    if (other.head.id != i.row.head.id &&
        refer_to_same_network(s, i.row.head.project, other.head.project, link) &&
        is_attached_to(expand(s, other, i.under).devices, link))
      return fail(errc::conflict, "Instance DNS name " + in_quotes(i.row.name) +
                                      " already used on network " + in_quotes(link));
  return ok();
}

/// Checks that a NIC's ACLs exist, and that its network supports ACLs per NIC.
status check_nic_acls(const state_view& s, const instance_change& i, const std::string& name,
                      const string_map& device) {
  if (supports(s, feature::host_reports)) {
    auto good = check_nic_on_network(s, i.row, device);
    if (good) good = check_device_on_hosts(s, i.row, device);
    if (good) good = check_nic_on_uplink(s, i.row, i.was.devices, device);
    if (good)
      good = check_not_captured_by_peer(
          s, i.row.head.project, {}, outside_ranges_of(s, i.row, device),
          i.was.devices.contains(name) ? outside_ranges_of(s, i.row, i.was.devices.at(name))
                                       : std::vector<net::range>{});
    return good ? ok() : status(bad_device(name, good.error().detail));
  }
  const auto acls = value_in(device, "security.acls");
  if (acls.empty() || !supports(s, feature::nic_options)) return ok();
  const auto on = find_network(s, i.row.head.project, value_in(device, "network"));
  if (!on || !kind_of_network(on->type).is_cluster_wide)
    return bad_device(
        name,
        "\"security.acls\" can only be set on NICs of ovn networks: set it for the whole network");
  const auto there = check_acl_names(s, home_of(s, i.row.head.project, "networks"), acls);
  return there ? ok() : status(bad_device(name, there.error().detail));
}

/// Refuses a NIC's `vlan` key where the key would have no effect, because users rely on it to
/// separate NICs.
status check_vlan_of(const state_view& s, const instance_change& i, const std::string& name,
                     const string_map& device) {
  if (value_in(device, "vlan").empty() || !value_in(device, "nested").empty() ||
      !supports(s, feature::nic_options))
    return ok();
  const auto on = find_network(s, i.row.head.project, value_in(device, "network"));
  if (link_of(device).empty() || value_in(device, "nictype") == "p2p" ||
      (on && kind_of_network(on->type).is_cluster_wide))
    return bad_device(name, "\"vlan\" needs a bridge or a parent: remove the key");
  if (on && !value_in(on->config, "vlan").empty())
    return bad_device(name, "its network sets \"vlan\": remove the key from the device");
  return ok();
}

/// Returns the NIC types on which the setting has an effect; empty if it is not tied to a type.
std::string nic_types_for(const std::string& key, const std::string& value) {
  if (key == "mode") return value == "l2" || value == "l3s" ? "ipvlan" : "macvlan";
  if (key == "security.port_isolation" || key == "vlan.tagged" ||
      (key == "vlan" && value == "none"))
    return "bridged";
  if (key == "connected" || (key.starts_with("limits.") && key.ends_with(".bucket")))
    return "bridged, ovn, p2p or routed";
  if (key == "nested") return "ovn";
  if (key == "vrf") return "routed";
  if (key == "gvrp") return "ipvlan, macvlan, physical or routed";
  if (key.starts_with("queue.discipline")) return "bridged, p2p or routed";
  if (!key.starts_with("ipv")) return {};
  if (key.ends_with(".address.external")) return "ovn";
  if (key.ends_with(".host_table")) return "routed or ipvlan";
  return key.find(".host_") != key.npos || key.ends_with(".neighbor_probe") ? "routed" : "";
}

bool is_ipvlan_key(const std::string& key, bool is_l2) {
  return values::is_one_of(key, {"type", "nictype", "parent", "name", "attached", "mode", "mtu",
                                 "queue.tx.length", "vlan", "gvrp"}) ||
         key.starts_with("user.") || key.ends_with(".address") || key.ends_with(".gateway") ||
         (key.ends_with(".host_table") && !is_l2);
}

/// Returns why the NIC cannot have its prefix length or gateway; empty if it can.
std::string static_address_obstacle(const instance& i, const std::string& type,
                                    const string_map& device, const std::string& family) {
  const bool is_l2 = value_in(device, "mode") == "l2";
  const bool is_routed = type == "routed" || (type == "ipvlan" && !is_l2);
  const bool is_static = is_l2 || (!is_routed && is_application(i.config));
  const auto address = value_in(device, family + ".address");
  const auto gateway = value_in(device, family + ".gateway");
  const bool has_length = address.find('/') != address.npos;
  const bool has_gateway = net::address::parse(gateway).has_value();
  if (!is_static && !is_routed && !gateway.empty())
    return in_quotes(family + ".gateway") +
           " needs a NIC of type routed or ipvlan, or an application container";
  if (!is_static && (has_length || has_gateway))
    return "a prefix length in " + family + ".address and an address in " + family +
           ".gateway need ipvlan mode l2, or an application container whose NIC is not routed";
  if (has_gateway && (is_l2 ? address.empty() : !has_length))
    return in_quotes(family + ".gateway") + " needs " + family + ".address in CIDR notation";
  if (is_l2 && gateway == "auto")
    return "ipvlan mode l2 has no automatic gateway: set an address in " + family + ".gateway";
  return {};
}

/// Refuses a key that would have no effect on this type of NIC.
status check_nic_type_keys(const state_view& s, const instance& i, const std::string& name,
                           const string_map& device) {
  if (value_in(device, "type") != "nic") return ok();
  const auto on = find_network(s, i.head.project, value_in(device, "network"));
  const auto type =
      on ? std::string(kind_of_network(on->type).nictype) : value_in(device, "nictype");
  for (const auto& [key, value] : device) {
    if (value.empty()) continue;
    if (type == "macvlan" && is_machine(i)) {
      if (key == "connected") continue;
      if (key.starts_with("limits.") || key.starts_with("security.") || key.starts_with("ipv") ||
          key == "host_name")
        return bad_device(name, in_quotes(key) + " has no effect on a macvlan NIC: remove the key");
    }
    if (const auto needed = nic_types_for(key, value);
        !needed.empty() && needed.find(type) == needed.npos)
      return bad_device(name, in_quotes(key) + " needs a NIC of type " + needed);
    if (type == "ipvlan" && !is_ipvlan_key(key, value_in(device, "mode") == "l2"))
      return bad_device(name, in_quotes(key) + " has no effect on this ipvlan NIC: remove the key");
    if (key == "queue.discipline.attach" && !is_machine(i))
      return bad_device(name, in_quotes(key) + " needs a virtual machine");
  }
  for (const char* family : {"ipv4", "ipv6"})
    if (const auto why = static_address_obstacle(i, type, device, family); !why.empty())
      return bad_device(name, why);
  return ok();
}

/// Returns why a VM cannot have a disk that has a mount point.
std::string share_obstacle(const state_view& s, const instance& i, const string_map& device) {
  if (const auto bus = value_in(device, "io.bus");
      !bus.empty() && bus != "auto" && bus != "virtiofs" && bus != "9p")
    return "A directory is shared by virtiofs or 9p: unset \"io.bus\", or \"path\" for a block "
           "disk";
  if (const auto cache = value_in(device, "io.cache");
      cache == "writeback" ||
      (value_in(device, "io.bus") == "9p" && !cache.empty() && cache != "none"))
    return "The \"io.cache\" of a directory must be none or, with virtiofs, metadata or unsafe";
  for (const char* key : {"limits.read", "limits.write", "limits.max", "propagation",
                          "raw.mount.options", "boot.priority"})
    if (!value_in(device, key).empty())
      return "Directories of virtual machines do not support " + in_quotes(key);
  if (units::is_true(value_in(device, "initial.copy")) && supports(s, feature::extended_vm_devices))
    return "Directories of virtual machines do not support \"initial.copy\"";
  if (!value_in(device, "pool").empty()) return {};
  if (!value_in(device, "source").starts_with('/'))
    return "Virtual machines can only mount volumes and directories of the server";
  if (const auto in = s.row<project>({}, {i.head.project.value}); in && is_restricted(*in))
    return "A restricted project cannot share a directory of the server with a virtual machine, "
           "whose root would act as the server's root: use a volume";
  return {};
}

/// Returns why a VM cannot have the device; empty if the device is supported.
std::string vm_device_obstacle(const state_view& s, const instance& i, const string_map& device) {
  const auto type = value_in(device, "type");
  if (type.starts_with("unix-")) return "Virtual machines do not support devices of type " + type;
  if (type == "proxy" && !units::is_true(value_in(device, "nat")))
    return "Proxy devices of virtual machines need \"nat\"";
  if (type == "nic") {
    const auto on = find_network(s, i.head.project, value_in(device, "network"));
    const auto how =
        on ? std::string(kind_of_network(on->type).nictype) : value_in(device, "nictype");
    if ((how == "macvlan" && !supports(s, feature::extended_vm_devices)) || how == "ipvlan" ||
        how == "physical")
      return "Virtual machines do not support NICs of type " + how + " yet: use a bridge";
  }
  const auto source = value_in(device, "source");
  if (value_in(device, "io.bus") == "virtiofs" &&
      (source.empty() || value_in(device, "path").empty()))
    return "Only a shared directory can use virtiofs";
  if (type != "disk" || source.empty()) return {};
  const auto all = volumes_named(s, home_of(s, i.head.project, "storage.volumes"),
                                 value_in(device, "pool"), source);
  const bool is_directory = std::any_of(all.begin(), all.end(), [&](const volume& v) {
    return v.content.empty() && (!i.owner || is_usable_on(s, v, i.owner));
  });
  if (!is_directory && value_in(device, "path").empty()) return {};
  if (!supports(s, feature::extended_vm_devices))
    return "Directories cannot be shared with virtual machines until all members are upgraded";
  if (value_in(device, "path").empty()) return "A file system volume needs a \"path\"";
  if (!is_directory && std::ranges::any_of(all, [](const volume& v) { return !v.content.empty(); }))
    return "A volume of type block or iso cannot have a \"path\"";
  return share_obstacle(s, i, device);
}

failure promotion_required(const std::string& what, const instance& kept) {
  return fail(errc::bad_request, what + ": " + needs_promotion(kept).detail);
}

bool uses_volume(const device_map& devices, const std::string& pool, const std::string& name) {
  return std::ranges::any_of(devices, [&](const auto& device) {
    return value_in(device.second, "pool") == pool &&
           volume_in(value_in(device.second, "source")) == name;
  });
}

/// Checks a new or changed device. An instance that awaits a promotion cannot get further volumes,
/// and other instances cannot use the volumes that exist only inside its replicas.
status check_kept_volumes(const state_view& s, const instance_change& i, const string_map& device) {
  const auto pool = value_in(device, "pool");
  const std::string name(volume_in(value_in(device, "source")));
  if (value_in(device, "type") != "disk" || pool.empty() || name.empty() ||
      uses_volume(i.was.devices, pool, name))
    return ok();
  const auto refusal = "Cannot attach storage volume " + in_quotes(name);
  if (awaits_promotion(i.row)) return promotion_required(refusal, i.row);
  const auto all = volumes_named(s, home_of(s, i.row.head.project, "storage.volumes"), pool, name);
  for (const auto& v : all)
    if (v.owner == i.row.owner && awaits_promotion(s, v)) return needs_promotion(s, v);
  for (const auto& v : all)
    if (const auto kept = instance_with_only_copy(s, v);
        kept && kept->head.id != i.row.head.id &&
        (i.row.owner ? v.owner == i.row.owner : all.size() == 1))
      // An instance of another project is not named, because the client may be restricted.
      return kept->head.project == i.row.head.project
                 ? promotion_required(refusal, *kept)
                 : fail(errc::bad_request,
                        refusal +
                            ": it exists only in the replicas of an instance in another project. "
                            "Ask an administrator to promote one of these replicas");
  return ok();
}

status check_nested_nics(const state_view& s, const instance_change& i) {
  std::set<std::pair<std::string, std::string>> tags;
  for (const auto& [name, device] : i.now.devices) {
    const auto outer = value_in(device, "nested");
    if (outer.empty()) continue;
    const auto parent = i.now.devices.contains(outer) ? i.now.devices.at(outer) : string_map{};
    const auto on = find_network(s, i.row.head.project, value_in(parent, "network"));
    if (!on || !kind_of_network(on->type).is_cluster_wide || !value_in(parent, "nested").empty())
      return bad_device(
          name, "\"nested\" must name an ovn NIC of the instance that is not nested itself");
    if (const auto vlan = value_in(device, "vlan");
        vlan.empty() || !tags.emplace(outer, vlan).second)
      return bad_device(
          name, "a nested NIC needs a \"vlan\" that no other NIC has on " + in_quotes(outer));
    for (const auto& [key, value] : device)
      if (!value.empty() &&
          (key.starts_with("limits.") || key.ends_with(".gateway") ||
           values::is_one_of(key, {"attached", "boot.priority", "connected", "host_name", "io.bus",
                                   "mtu", "name", "queue.tx.length"})))
        return bad_device(
            name, in_quotes(key) + " has no effect on a nested NIC: set it on " + in_quotes(outer));
  }
  return ok();
}

status check_devices(const state_view& s, const instance_change& i) {
  MUSTER_TRY(check_nested_nics(s, i));
  for (const auto& v : i.under ? kept_volumes_of(s, i.row) : std::vector<attached_volume>{})
    if (!uses_volume(i.now.devices, v.pool, v.row.name))
      return promotion_required("Cannot detach storage volume " + in_quotes(v.row.name), i.row);
  for (const auto& [name, device] : i.now.devices) {
    MUSTER_TRY(check_dns_name(s, i, device));
    const auto before = i.was.devices.find(name);
    if (before != i.was.devices.end() && before->second == device) continue;
    MUSTER_TRY(check_volume(s, i, name, device));
    MUSTER_TRY(check_kept_volumes(s, i, device));
    if (supports(s, feature::virtual_machines))
      MUSTER_TRY(check_type_supports_device(s, i.row, name, device));
    MUSTER_TRY(check_nic_acls(s, i, name, device));
    MUSTER_TRY(check_vlan_of(s, i, name, device));
    const auto& old = before == i.was.devices.end() ? string_map{} : before->second;
    if (const auto priority = value_in(device, "limits.priority");
        !priority.empty() && priority != value_in(old, "limits.priority") &&
        supports(s, feature::extended_devices) && !may_prioritize_traffic(s, i.row.head.project))
      return bad_device(name,
                        "limits.priority affects the traffic of other projects: it needs "
                        "restricted.devices.nic=allow");
    MUSTER_TRY(check_addresses(s, i, name, device, old));
  }
  if (!supports(s, feature::host_devices)) return ok();
  return check_passthrough_change(s, i.row, i.was.devices, i.now.devices);
}

/// Returns whether devices, profiles, project and name are unchanged, as in most changes.
bool has_same_references(const instance* old, const instance& next) {
  return old && old->devices == next.devices && old->profiles == next.profiles &&
         old->head.project == next.head.project && old->name == next.name;
}

status check_instance(const state_view& s, const instance* old, const instance& next) {
  if (has_same_references(old, next)) return ok();
  if (!old && !next.uuid.empty())
    for (const auto& other : s.referrers(by_uuid(next.uuid), table::instance))
      if (other.id != next.head.id)
        return fail(errc::changed, "Another instance already has the UUID " + next.uuid);
  MUSTER_TRY(check_profiles(s, old, next));
  // In another project, the same names refer to other volumes.
  const bool stays = old && old->head.project == next.head.project;
  return check_devices(s, {next, expand(s, next), stays ? expand(s, *old) : expanded{},
                           old && old->name != next.name});
}

status check_profile(const state_view& s, const requestor& who, const profile& old,
                     const profile& next) {
  status all = ok();
  if (old.devices == next.devices) return all;
  each_user_of_profile(s, old, [&](const instance& i) {
    if (all)
      all = redacted_for(s, who, i.head.project,
                         check_devices(s, {i, expand(s, i, &next), expand(s, i), false, &next}));
  });
  return all;
}

}  // namespace

std::string link_of(const string_map& device) {
  auto network = value_in(device, "network");
  return network.empty() ? value_in(device, "parent") : network;
}

status check_type_supports_device(const state_view& s, const instance& i, const std::string& name,
                                  const string_map& device) {
  if (const auto why = is_machine(i) ? vm_device_obstacle(s, i, device) : ""; !why.empty())
    return bad_device(name, why);
  if (const auto type = value_in(device, "type");
      !is_machine(i) && (type == "pci" || type == "tpm"))
    return bad_device(name, "only virtual machines support devices of type " + type);
  if (!is_machine(i) && value_in(device, "type") == "disk" && value_in(device, "path").empty())
    return bad_device(name, "containers only support file system disks, each with a \"path\"");
  return check_nic_type_keys(s, i, name, device);
}

status check_instance_references(const state_view& s, const object* old, const object& next,
                                 const requestor& who) {
  if (const auto* i = std::get_if<instance>(&next))
    return check_instance(s, old ? &std::get<instance>(*old) : nullptr, *i);
  if (const auto* p = std::get_if<profile>(&next); p && old)
    return check_profile(s, who, std::get<profile>(*old), *p);
  return ok();
}

}  // namespace muster::state

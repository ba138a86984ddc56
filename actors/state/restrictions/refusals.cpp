#include "actors/state/restrictions/refusals.hpp"

#include "actors/state/restrictions/restrictions.hpp"
#include "schemas/basic/quotes.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/disk_sources.hpp"
#include "schemas/features.hpp"
#include "schemas/keys/instance_key_table.hpp"
#include "schemas/keys/shared_ids.hpp"
#include "schemas/keys/vm_device_models.hpp"
#include "schemas/passthrough.hpp"

namespace muster::state {

namespace {

/// The instance keys that restricted projects may set without `extended_instance_keys`. Old log
/// entries are decided by this list, so it never changes.
bool was_free(std::string_view key, std::uint32_t level) {
  if (supports(level, feature::tenant_vm_and_oci_keys) &&
      (key.starts_with("oci.") || key.starts_with("application.") || key == "security.secureboot" ||
       key == "security.csm" || key == "migration.stateful"))
    return true;
  constexpr std::array free{"boot.",
                            "cloud-init.",
                            "environment.",
                            "image.",
                            "limits.",
                            "linux.sysctl.",
                            "snapshots.",
                            "user.",
                            "volatile.",
                            "cluster.evacuate",
                            "cluster.healing",
                            "cluster.rebalance",
                            "security.protection.delete"};
  return std::any_of(free.begin(), free.end(), [&](std::string_view one) {
    return one.ends_with('.') ? key.starts_with(one) : key == one;
  });
}

/// Returns whether every restricted project may set this key of an instance or profile.
bool is_free(std::string_view key, std::uint32_t level) {
  const auto needed =
      key == "rootfs.full_copy" ? feature::full_root_copies : feature::extended_instance_keys;
  const auto* row = supports(level, needed) ? find_key(instance_key_table(), key) : nullptr;
  return row ? row->in_restricted_projects == tenant_access::allowed : was_free(key, level);
}

/// What a restriction may allow. What is not here stays forbidden.
struct bound_key {
  std::string_view key;
  const char* restriction;
  const char* why;
  bool is_flag;
};
constexpr bound_key bound[]{
    {"security.privileged", "restricted.containers.privilege",
     "Privileged containers are forbidden", true},
    {"security.nesting", "restricted.containers.nesting", "Container nesting is forbidden", true},
    {"linux.kernel_modules", "restricted.containers.lowlevel", "", false},
    {"raw.lxc", "restricted.containers.lowlevel", "", false}};

std::string refused_nic(const state_view& s, const project& p, const string_map& device,
                        std::uint32_t level) {
  const auto rule = restriction(p, "restricted.devices.nic", "managed");
  const auto network = value_in(device, "network");
  if (rule == "block") return "Network devices are forbidden";
  const bool names_link =
      !value_in(device, "nictype").empty() || !value_in(device, "parent").empty();
  if (rule == "managed" &&
      (network.empty() || (names_link && supports(level, feature::restricted_host_access))))
    return "Only managed network devices are allowed";
  if (rule == "managed" && supports(level, feature::restricted_host_access) &&
      !value_in(device, "host_name").empty())
    return "The project may not choose host interface names (\"host_name\")";
  // On an uplink network, restricted.networks.subnets limits the external routes.
  const auto own = s.by_name<muster::network>({p.head.id.value}, network);
  const bool has_uplink = own && s.find(table::network, {}, value_in(own->config, "network"));
  const bool has_routes = std::any_of(device.begin(), device.end(), [&](const auto& item) {
    if (has_uplink && item.first.ends_with(".routes.external")) return false;
    return item.first.find(".routes") != std::string::npos && !item.second.empty();
  });
  if (rule == "managed" && supports(level, feature::nic_options) && has_routes)
    return "The project may not set routes on a NIC";
  if (rule == "managed" && supports(level, feature::nic_options) &&
      value_in(device, "nested").empty() &&
      !(value_in(device, "vlan") + value_in(device, "vlan.tagged") + value_in(device, "gvrp"))
           .empty())
    return "The project may not choose VLANs";
  if (rule == "managed" && value_in(device, "mode") == "passthru")
    return "The project may not take the parent interface for itself (mode=passthru)";
  if (const auto parent = value_in(device, "parent");
      network.empty() && supports(level, feature::extended_devices))
    return parent.empty() || may_use_network(p, parent) ? "" : "Network is not allowed in project";
  const bool is_own = supports(level, feature::overlay_networks) &&
                      s.find(table::network, {p.head.id.value}, network);
  return is_own || may_use_network(p, network) ? "" : "Network is not allowed in project";
}

/// With "shift" its root would make files of the server's root.
std::string refused_disk(const project& p, const string_map& device, std::uint32_t level) {
  if (const auto pool = value_in(device, "pool"); !pool.empty() && !may_use_pool(p, pool))
    return "Storage pool " + in_quotes(pool) + " is not in restricted.storage-pools.access";
  if (value_in(device, "path") == "/" && !value_in(device, "pool").empty()) return {};
  const auto rule = restriction(p, "restricted.devices.disk", "managed");
  if (rule == "block") return "Disk devices are forbidden";
  if (supports(level, feature::extended_devices) && is_ceph_disk(device))
    return "Restricted projects may not use the server's Ceph credentials: use a volume of a ceph "
           "or cephfs pool";
  if (const auto source = value_in(device, "source");
      supports(level, feature::virtual_machines) &&
      (source == "cloud-init:config" || source == "agent:config"))
    return {};
  if (rule == "managed" && value_in(device, "pool").empty())
    return "Attaching disks not backed by a pool is forbidden";
  if (supports(level, feature::restricted_low_level_keys) &&
      !value_in(device, "raw.mount.options").empty() && !may_hold_back(p))
    return "Use of low-level config is forbidden";
  if (supports(level, feature::restricted_host_access) && value_in(device, "pool").empty() &&
      (!seen_below(p, value_in(device, "source")) || units::is_true(value_in(device, "shift"))))
    return "Restricted projects may only use the host paths in restricted.devices.disk.paths, and "
           "not with \"shift\"";
  return {};
}

/// One that is allowed listens on the server's network, and reaches nothing but its instance.
std::string refused_proxy(const project& p, const string_map& device) {
  if (restriction(p, "restricted.devices.proxy", "block") != "allow")
    return "Devices of type \"proxy\" are forbidden";
  // it would come before what the server itself listens at
  if (units::is_true(value_in(device, "nat"))) return "Proxy devices may not use the firewall";
  const auto bind = value_in(device, "bind");
  if ((bind.empty() || bind == "host") && !value_in(device, "listen").starts_with("unix:"))
    return {};
  return "Proxy devices may only listen on TCP and UDP ports of the host";
}

}  // namespace

std::string restriction(const project& p, const std::string& key, const char* otherwise) {
  auto value = value_in(p.config, key);
  return value.empty() ? otherwise : value;
}

std::string refused_key(const project& p, const member_of_project& of, const std::string& key,
                        const std::string& value, std::uint32_t level) {
  const std::string low_level = "Use of low-level config is forbidden";
  if (value.empty() || is_free(key, level)) return {};
  if (supports(level, feature::extended_instance_keys) && of.is_machine &&
      key == "security.nesting")
    return {};  // see restricted.virtual-machines.nesting
  const bool is_of_vms =
      key == "raw.qemu" || key == "limits.memory.hugepages" ||
      (supports(level, feature::extended_instance_keys) &&
       (key.starts_with("raw.qemu.") || (of.is_machine && key == "limits.memory.oom_priority")));
  if (supports(level, feature::virtual_machines) && is_of_vms)
    return restriction(p, "restricted.virtual-machines.lowlevel", "") == "allow" ? "" : low_level;
  if (supports(level, feature::extended_instance_keys) &&
      key.starts_with("security.syscalls.intercept.") && !key.ends_with(".sched_setscheduler")) {
    const auto allows = restriction(p, "restricted.containers.interception", "block");
    const bool mounts_by_kernel = key.ends_with(".allowed") || key.ends_with(".shift");
    return units::flag(value) == false || allows == "full" ||
                   (allows == "allow" && !mounts_by_kernel)
               ? ""
               : "Container syscall interception is forbidden";
  }
  if (supports(level, feature::extended_instance_keys) && key == "raw.idmap" &&
      maps_only_delegated_ids(p, value))
    return {};
  if (key == "security.idmap.isolated") {
    const bool must = restriction(p, "restricted.containers.privilege", "") == "isolated";
    return must && !units::is_true(value) ? "Non-isolated containers are forbidden" : "";
  }
  const auto* at = std::find_if(std::begin(bound), std::end(bound),
                                [&](const bound_key& one) { return one.key == key; });
  if (at == std::end(bound))
    return supports(level, feature::restricted_low_level_keys) &&
                   restriction(p, "restricted.containers.lowlevel", "") == "allow"
               ? ""
               : low_level;
  if ((at->is_flag && !units::is_true(value)) || restriction(p, at->restriction, "") == "allow")
    return {};
  return *at->why ? at->why : low_level;
}

std::string refused_device(const state_view& s, const project& p, const string_map& device,
                           std::uint32_t level) {
  const auto type = value_in(device, "type");
  if (type == "proxy") return refused_proxy(p, device);
  if (type == "none" || (type == "tpm" && supports(level, feature::extended_devices))) return {};
  if (const auto bus = value_in(device, "io.bus");
      is_legacy_model(bus) && restriction(p, "restricted.virtual-machines.lowlevel", "") != "allow")
    return "io.bus=" + bus + " needs restricted.virtual-machines.lowlevel=allow";
  if (type == "nic") return refused_nic(s, p, device, level);
  if (type == "disk") return refused_disk(p, device, level);
  const bool is_known = type == "unix-char" || type == "unix-block" ||
                        (supports(level, feature::host_devices) && is_passthrough(device));
  if (is_known && restriction(p, "restricted.devices." + type, "block") == "allow") return {};
  return "Devices of type " + in_quotes(type) + " are forbidden";
}

bool maps_only_delegated_ids(const project& p, const std::string& raw_idmap) {
  const auto all = instances::read_shared_ids(raw_idmap);
  return all && std::ranges::all_of(*all, [&](const instances::shared_ids& one) {
           return (!one.are_users ||
                   instances::lies_within(one, value_in(p.config, "restricted.idmap.uid"))) &&
                  (!one.are_groups ||
                   instances::lies_within(one, value_in(p.config, "restricted.idmap.gid")));
         });
}

}  // namespace muster::state

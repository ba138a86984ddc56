#include "actors/host/instance_devices/host_interface.hpp"
#include "actors/host/instance_devices/proxy_address.hpp"
#include "actors/networks/drivers/network_keys.hpp"
#include "actors/state/instance_references.hpp"
#include "http/config/device_keys.hpp"
#include "schemas/basic/quotes.hpp"
#include "schemas/basic/text_rules.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/disk_sources.hpp"
#include "schemas/features.hpp"
#include "schemas/net/address.hpp"
#include "schemas/net/names.hpp"
#include "schemas/net/network_config.hpp"
#include "schemas/network_kinds.hpp"
#include "schemas/passthrough.hpp"
#include "schemas/projects.hpp"

#include <algorithm>
/// Checks devices against the pools and networks that they name.
namespace muster::http {

namespace {

bool is_recent_nic_setting(const std::string& key, const std::string& value) {
  return values::is_one_of(key, {"connected", "gvrp", "vlan.tagged", "vrf", "nested"}) ||
         key.starts_with("queue.discipline") || key.ends_with(".logged") ||
         key.ends_with(".bucket") || key.ends_with(".neighbor_probe") ||
         key.ends_with(".address.external") || (key == "nictype" && value == "ipvlan") ||
         (key == "vlan" && value == "none") ||
         (key.ends_with(".address") && value.find('/') != value.npos);
}

bool is_unknown_to_earlier_releases(const string_map& device) {
  if (const auto listen = value_in(device, "listen");
      units::is_true(value_in(device, "nat")) &&
      (listen.find('[') != listen.npos || listen.find(":0.0.0.0:") != listen.npos))
    return true;
  for (const auto& [key, value] : device) {
    const bool is_new =
        is_recent_nic_setting(key, value) || key == "attached" || key == "wwn" ||
        (key == "raw.mount.options" && !value_in(device, "source").starts_with("/dev/")) ||
        (key == "path" && value_in(device, "type").starts_with("unix-") &&
         !value.starts_with('/')) ||
        key.find(".burst") != key.npos || (key == "source" && value == "tmpfs-overlay:") ||
        (key.starts_with("limits.") && value_in(device, "type") == "unix-block") ||
        key == "security.port_isolation" || key.ends_with(".gateway") ||
        key.find(".host_") != std::string::npos ||
        (key == "mode" && value_in(device, "type") == "nic") ||
        (key.starts_with("limits.") && value.find(',') != std::string::npos);
    if (is_new && !value.empty() && key.find("user.") == std::string::npos) return true;
  }
  return is_passthrough(device) || is_ceph_disk(device) ||
         units::is_true(value_in(device, "initial.copy")) || value_in(device, "type") == "tpm" ||
         !values::is_one_of(value_in(device, "io.bus"), {"", "virtio-scsi", "virtio-blk", "nvme"});
}

/// Checks that the addresses of a NIC with IP filtering are known: they must be set on the NIC, or
/// assigned by a network of this cluster.
status check_filtered(const state_view& s, project_id of, const std::string& name,
                      const string_map& device) {
  const auto on = find_network(s, of, state::link_of(device));
  for (const std::string family : {"ipv4", "ipv6"}) {
    const bool is_filtered = units::is_true(value_in(device, "security." + family + "_filtering"));
    if (!is_filtered || on || !value_in(device, family + ".address").empty()) continue;
    return fail(errc::bad_request, "Invalid devices: Device validation failed for \"" + name +
                                       "\": " + (family == "ipv4" ? "IPv4" : "IPv6") +
                                       " filtering requires a manually specified " + family +
                                       ".address when its bridge is not a network of this cluster");
  }
  return ok();
}

/// Checks that a NIC's static address is a host address in its network's subnet. IPv6 addresses are
/// checked only on overlay networks, where they are routed.
status check_fixed_address(const state_view& s, project_id of, const string_map& device,
                           const std::string& family) {
  const auto text = net::nic_address(device, family + ".address");
  if (text.empty() || text == "none" ||
      values::is_one_of(value_in(device, "nictype"), {"routed", "ipvlan"}))
    return ok();
  const auto on = find_network(s, of, state::link_of(device));
  if (family == "ipv6" && (!on || !kind_of_network(on->type).is_cluster_wide)) return ok();
  const auto setting = [&](const char* key) {
    const auto value = on ? value_in(on->config, family + key) : std::string{};
    return family == "ipv4" ? net::without_leading_zeros(value) : value;
  };
  const auto subnet = net::prefix::parse(setting(".address"));
  if (!subnet && net::prefix::parse(value_in(device, family + ".address")) &&
      !(on && kind_of_network(on->type).is_cluster_wide))
    return ok();  // the address is configured inside the container
  // On a bridge that assigns no addresses, the static address only tells the IP filter which
  // address to allow, so any value is accepted.
  const bool is_bare_bridge = !on || (!subnet && on->type == "bridge");
  const bool is_filtered = units::is_true(value_in(device, "security.ipv4_filtering")) ||
                           (on && !value_in(device, "security.acls").empty());
  if (is_bare_bridge && is_filtered) return ok();
  const auto address = net::address::parse(text);
  if (address && subnet &&
      (address == subnet->host || address == net::address::parse(setting(".dhcp.gateway"))))
    return fail(errc::bad_request,
                "IP address " + in_quotes(text) + " is that of the network's gateway");
  // The first and the last address of a subnet are not assignable.
  if (address && subnet && subnet->addresses().first < *address &&
      *address < subnet->addresses().last)
    return ok();
  return fail(errc::bad_request,
              "Device IP address " + in_quotes(text) + " not within the subnet of its \"network\"");
}

}  // namespace

status check_pools_and_networks(const state_view& s, project_id of, const device_map& devices) {
  for (const auto& [name, device] : devices) {
    const auto missing = [&name](const char* what, const std::string& which) {
      return fail(errc::bad_request, "Invalid devices: Device validation failed for \"" + name +
                                         "\": Failed loading " + what + " \"" + which +
                                         "\": " + (what[0] == 'n' ? "Network" : "Storage pool") +
                                         " not found");
    };
    if (const auto pool = value_in(device, "pool"); !pool.empty())
      if (const auto row = s.by_name<storage_pool>({}, pool); !row || row->across.is_pending)
        return missing("storage pool", pool);
    if (const auto which = value_in(device, "network"); !which.empty())
      if (const auto row = find_network(s, of, which); !row || row->across.is_pending)
        return missing("network", which);
    if (is_unknown_to_earlier_releases(device) && !supports(s, feature::extended_devices))
      return fail(errc::unavailable, "Members of an earlier version do not support the device " +
                                         in_quotes(name) + ": upgrade them first");
    MUSTER_TRY(check_filtered(s, of, name, device));
    for (const char* family : {"ipv4", "ipv6"})
      if (auto good = check_fixed_address(s, of, device, family); !good)
        return fail(errc::bad_request, "Invalid devices: Device validation failed for " +
                                           in_quotes(name) + ": " + good.error().detail);
  }
  return ok();
}

status check_forwards(const state_view& s, project_id of, const device_map& devices) {
  for (const auto& [name, device] : devices) {
    if (value_in(device, "type") != "proxy" || !units::is_true(value_in(device, "nat"))) continue;
    const auto to = instances::parse_proxy_address(value_in(device, "connect"));
    MUSTER_TRY(to);
    const std::string key = to->is_v6() ? "ipv6.address" : "ipv4.address";
    const bool is_wildcard = to->host == "0.0.0.0" || to->host == "::";
    const auto leads_there = [&](const auto& nic) {
      const auto fixed = units::words(net::nic_address(nic.second, key));
      for (const auto& text : fixed)
        if (const auto address = net::address::parse(text);
            address && (is_wildcard || address == to->address))
          return true;
      const auto on = find_network(s, of, state::link_of(nic.second));
      return is_wildcard && fixed.empty() && on && on->type == "bridge" &&
             net::prefix::parse(value_in(on->config, key)) &&
             (to->is_v6() || net::parse_network_config(on->config).ipv4.has_dhcp) &&
             supports(s, feature::stable_leases);
    };
    if (std::none_of(devices.begin(), devices.end(), leads_there))
      return fail(errc::bad_request, "Invalid devices: Device validation failed for \"" + name +
                                         "\": with \"nat\" the proxy must connect to the " +
                                         in_quotes(key) +
                                         " of a NIC of the instance, or to the wildcard address "
                                         "with a NIC on a managed bridge");
  }
  return ok();
}

}  // namespace muster::http

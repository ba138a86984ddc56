#include "actors/state/network_users.hpp"

#include "actors/state/instance_references.hpp"
#include "actors/state/networks/acls.hpp"
#include "actors/state/restrictions/principal.hpp"
#include "actors/state/restrictions/restrictions.hpp"
#include "schemas/basic/quotes.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/expanded.hpp"
#include "schemas/features.hpp"
#include "schemas/net/network_config.hpp"
#include "schemas/network_kinds.hpp"
#include "schemas/projects.hpp"
#include "schemas/relations/identities.hpp"

#include <algorithm>
#include <set>

namespace muster::state {

namespace {

bool is_nic_on(const network& on, const string_map& device) {
  if (value_in(device, "type") != "nic" || link_of(device) != on.name) return false;
  return !value_in(device, "network").empty() || (value_in(device, "nictype") == "bridged" &&
                                                  kind_of_network(on.type).nictype == "bridged");
}

/// Returns the devices of an instance or a profile; null for other records.
const device_map* own_devices(const object& row) {
  if (const auto* one = std::get_if<instance>(&row)) return &one->devices;
  const auto* one = std::get_if<profile>(&row);
  return one ? &one->devices : nullptr;
}

/// Returns whether the address may be the EUI-64 address that another NIC derives from its MAC
/// address.
bool may_be_derived_by_another(const net::prefix& subnet, const net::address& address,
                               const string_map& nic) {
  const auto own = net::mac_address::parse(value_in(nic, "hwaddr"));
  return address.bytes[11] == 0xff && address.bytes[12] == 0xfe &&
         (!own || net::eui64(subnet, *own) != address);
}

failure invalid_nic(std::string why) { return fail(errc::bad_request, std::move(why)); }

constexpr const char* vlan_without_acls =
    "ACLs do not apply to VLANs of a bridge: use a network for each VLAN";

bool has_vlans(const string_map& nic) {
  return !value_in(nic, "vlan").empty() || !value_in(nic, "vlan.tagged").empty();
}

status check_external_addresses(const state_view& s, const instance& of, const string_map& nic,
                                const network& on) {
  for (const std::string key : {"ipv4.address.external", "ipv6.address.external"}) {
    const auto address = net::address::parse(value_in(nic, key));
    if (!address) continue;
    if (const auto in = s.row<project>({}, {of.head.project.value});
        !on.head.project && in && is_restricted(*in))
      return invalid_nic("A restricted project can set " + key + " only on its own networks");
    if (!is_forwarded_on_uplink(s, on, *address))
      return invalid_nic(key +
                         " must be the listen address of a forward on the uplink of network " +
                         in_quotes(on.name) + ": create that forward first");
  }
  return ok();
}

status check_nic_policy(const state_view& s, const instance& of, const string_map& nic,
                        const std::optional<network>& on) {
  const bool is_managed = on && is_nic_on(*on, nic) && kind_of_network(on->type).has_dhcp_and_dns;
  if (is_managed && has_vlans(nic) &&
      (has_own_policy(nic) || !value_in(on->config, "security.acls").empty()))
    return invalid_nic(vlan_without_acls);
  if (!has_own_policy(nic)) return ok();
  if (!is_managed)
    return invalid_nic("\"security.acls\" needs a managed network of type bridge or ovn");
  if (!kind_of_network(on->type).is_cluster_wide &&
      is_restricted(s.row<project>({}, {of.head.project.value}).value_or(project{})) &&
      net::nic_address(nic, "ipv4.address").empty() &&
      !net::parse_network_config(on->config).ipv4.gateway)
    return invalid_nic(
        "ACLs of a NIC on a bridge without \"ipv4.address\" need the NIC's own "
        "\"ipv4.address\", or the value none");
  const auto home = home_of_acls(s, *on);
  if (!value_in(nic, "security.acls").empty() && home_of(s, of.head.project, "networks") != home)
    return invalid_nic("The ACLs of project " + in_quotes(project_name(s, of.head.project)) +
                       " do not apply on the shared network " + in_quotes(on->name) +
                       ": use a network of the project");
  return check_acl_names(s, home, value_in(nic, "security.acls"));
}

/// Returns whether the NIC's keys give it this address, directly or through its MAC address.
bool has_fixed_address(const network& on, const string_map& nic, const net::address& address) {
  const auto subnet = net::parse_network_config(on.config).ipv6.gateway;
  const auto hwaddr = net::mac_address::parse(value_in(nic, "hwaddr"));
  if (subnet && hwaddr && net::eui64(*subnet, *hwaddr) == address) return true;
  return net::address::parse(
             net::nic_address(nic, address.is_v4() ? "ipv4.address" : "ipv6.address")) == address;
}

/// Returns whether a present or future NIC may derive the address from a generated MAC address.
bool is_derived_from_generated_mac(const network& on, const net::address& address) {
  const auto subnet = net::parse_network_config(on.config).ipv6.gateway;
  auto hwaddr = net::mac_address::parse(std::string(generated_mac_prefix) + "00:00:00");
  if (!subnet || !hwaddr) return false;
  std::copy(address.bytes.end() - 3, address.bytes.end(), hwaddr->bytes.end() - 3);
  return net::eui64(*subnet, *hwaddr) == address;
}

/// Checks that no forward or load balancer of an overlay network would take the NIC's traffic.
status check_no_listen_address(const state_view& s, const string_map& nic, const network& on) {
  status free = ok();
  if (!supports(s, feature::exclusive_listen_addresses)) return free;
  for (const auto where : {table::network_forward, table::load_balancer})
    s.each(where, project_id{on.head.id.value}, [&](const object& row) {
      const auto listen = net::address::parse(name_of(row));
      if (listen && has_fixed_address(on, nic, *listen))
        free =
            invalid_nic("IP address " + in_quotes(listen->text()) +
                        " is used by a forward or load balancer of network " + in_quotes(on.name) +
                        ": delete that forward or load balancer, or choose another address");
      return free.ok();
    });
  return free;
}

/// Checks that a NIC's static IPv6 address is within the overlay network's subnet and unique. The
/// overlay routes the address to exactly one NIC.
status check_overlay_address6(const state_view& s, const instance& of, const string_map& nic,
                              const network& on) {
  const auto address = net::parse_address6(net::nic_address(nic, "ipv6.address"));
  if (!address) return ok();
  const auto gateway = net::parse_network_config(on.config).ipv6.gateway;
  if (!gateway || !gateway->addresses().contains(*address) || gateway->host == *address)
    return invalid_nic("Device IP address " + in_quotes(address->text()) +
                       " is the gateway's, or not within the subnet of its \"network\"");
  const auto in = s.row<project>({}, {of.head.project.value});
  if (!on.head.project && in && is_restricted(*in) &&
      may_be_derived_by_another(*gateway, *address, nic))
    return invalid_nic("IP address " + in_quotes(address->text()) +
                       " has the form that NICs derive from their MAC address: choose one without "
                       "ff:fe in its middle");
  bool is_taken = false;
  each_instance_on(s, on, [&](const instance& other, const device_map& nics) {
    for (const auto& [name, theirs] : nics)
      is_taken =
          is_taken || (other.head.id != of.head.id &&
                       net::parse_address6(net::nic_address(theirs, "ipv6.address")) == address);
  });
  if (!is_taken) return ok();
  return invalid_nic("IP address " + in_quotes(address->text()) +
                     " already defined on another NIC");
}

/// Returns why the NIC would not work on the changed network; empty if it would work.
std::string nic_incompatibility(const net::network_config& old, const net::network_config& next,
                                const string_map& nic) {
  for (const int family : {4, 6}) {
    const auto key = "ipv" + std::to_string(family) + ".address";
    const auto fixed = net::address::parse(net::nic_address(nic, key));
    const auto& before = old.family(family).gateway;
    const auto& after = next.family(family).gateway;
    // Without a subnet, a bridge carries whatever addresses its NICs have.
    if (!fixed || !after || before == after) continue;
    if (!after->addresses().contains(*fixed) || after->host == *fixed)
      return "its " + key + " " + fixed->text() + " would be the gateway's, or outside " +
             after->subnet().text() + ": unset the key of the device first";
  }
  return {};
}

}  // namespace

void each_instance_on(const state_view& s, const network& on,
                      const std::function<void(const instance&, const device_map& nics)>& visit) {
  std::set<object_id> seen;
  std::map<project_id, bool> means_this_network;
  const auto look_at = [&](const instance& user) {
    if (!seen.insert(user.head.id).second) return;
    const auto [known, is_new] = means_this_network.try_emplace(user.head.project);
    if (is_new) {
      const auto named = find_network(s, user.head.project, on.name);
      known->second = named && named->head.id == on.head.id;
    }
    if (!known->second) return;
    auto devices = expand(s, user).devices;
    std::erase_if(devices, [&](const auto& device) { return !is_nic_on(on, device.second); });
    if (!devices.empty()) visit(user, devices);
  };
  each_user_of(s, {table::network, on.name}, look_at);
  if (!on.head.project) each_user_of(s, by_link(on.name), look_at);
}

bool has_own_policy(const string_map& nic) {
  return std::any_of(nic.begin(), nic.end(), [](const auto& item) {
    return item.first.starts_with("security.acls") && !item.second.empty();
  });
}

status check_nic_on_network(const state_view& s, const instance& of, const string_map& nic) {
  if (value_in(nic, "type") != "nic") return ok();
  const auto on = find_network(s, of.head.project, link_of(nic));
  MUSTER_TRY(check_nic_policy(s, of, nic, on));
  if (!on || !is_nic_on(*on, nic) || !kind_of_network(on->type).is_cluster_wide) return ok();
  MUSTER_TRY(check_no_listen_address(s, nic, *on));
  MUSTER_TRY(check_external_addresses(s, of, nic, *on));
  return check_overlay_address6(s, of, nic, *on);
}

bool is_address_of_nic(const state_view& s, const network& on, const net::address& address) {
  if (!kind_of_network(on.type).is_cluster_wide) return false;
  bool is_used = is_derived_from_generated_mac(on, address) ||
                 s.find(table::network_lease, {on.head.id.value}, address.text()).has_value();
  each_instance_on(s, on, [&](const instance&, const device_map& nics) {
    for (const auto& [name, nic] : nics) is_used = is_used || has_fixed_address(on, nic, address);
  });
  return is_used;
}

status check_nic_policy_author(const state_view& s, const requestor& who, const object* old,
                               const object& next) {
  const auto* before = old ? own_devices(*old) : nullptr;
  const auto* devices = own_devices(next);
  for (const auto& [name, nic] : devices ? *devices : device_map{}) {
    if (!has_own_policy(nic) || !is_restricted_client(s, who)) continue;
    const auto on = find_network(s, head_of(next).project, link_of(nic));
    if (!on || on->head.project) continue;
    const auto was = before && before->contains(name) && link_of(before->at(name)) == on->name
                         ? before->at(name)
                         : string_map{};
    for (const auto& [key, value] : nic)
      if (key.starts_with("security.acls") && value != value_in(was, key) &&
          (key == "security.acls"
               ? !value_in(on->config, key).empty()
               : value.starts_with("allow") || (key.ends_with(".logged") && !value.empty())))
        return fail(errc::forbidden,
                    "A restricted client cannot set " + key + " of device " + in_quotes(name) +
                        ": it would weaken the ACLs of the shared network " + in_quotes(on->name));
  }
  return ok();
}

status check_nics_stay_valid(const state_view& s, const network& old, const network& next) {
  const auto before = net::parse_network_config(old.config);
  const auto after = net::parse_network_config(next.config);
  const bool gains_acls = value_in(old.config, "security.acls").empty() &&
                          !value_in(next.config, "security.acls").empty();
  if (before.ipv4.gateway == after.ipv4.gateway && before.ipv6.gateway == after.ipv6.gateway &&
      !gains_acls)
    return ok();
  status verdict = ok();
  each_instance_on(s, old, [&](const instance& user, const device_map& nics) {
    for (const auto& [name, nic] : nics) {
      auto why = nic_incompatibility(before, after, nic);
      if (gains_acls && has_vlans(nic)) why = vlan_without_acls;
      if (verdict && !why.empty())
        verdict =
            invalid_nic("Cannot change network " + in_quotes(next.name) + " because of device " +
                        in_quotes(name) + " of instance " + in_quotes(user.name) + " in project " +
                        in_quotes(project_name(s, user.head.project)) + ": " + why);
    }
  });
  return verdict;
}

std::vector<net::prefix> routes_of_nic(const string_map& nic, const char* key_suffix) {
  std::vector<net::prefix> all;
  for (const std::string family : {"ipv4", "ipv6"})
    for (const auto& item : units::words(value_in(nic, family + key_suffix)))
      if (const auto route = net::prefix::parse_route(item)) all.push_back(route->subnet());
  return all;
}

bool is_forwarded_on_uplink(const state_view& s, const network& on, const net::address& address) {
  const auto config = net::parse_network_config(on.config);
  return !config.uplink_network.empty() && !config.is_in_subnet(address) &&
         std::ranges::any_of(
             s.all<network_forward>(project_id{on.head.id.value}),
             [&](const network_forward& one) { return net::address::parse(one.name) == address; });
}

bool may_prioritize_traffic(const state_view& s, project_id of) {
  const auto in = s.row<project>({}, {of.value});
  return !in || !is_restricted(*in) || value_in(in->config, "restricted.devices.nic") == "allow";
}

}  // namespace muster::state

#include "actors/reconcile/nic_spec.hpp"

#include "actors/host/instance_devices/host_interface.hpp"
#include "actors/host/instance_devices/nic_filter.hpp"
#include "actors/host/instance_devices/proxy_address.hpp"
#include "actors/host/instance_devices/vlans.hpp"
#include "actors/host/limits/rates.hpp"
#include "actors/host/qemu/running_vm.hpp"
#include "actors/reconcile/application_addresses.hpp"
#include "actors/reconcile/vm_spec.hpp"
#include "actors/state/network_users.hpp"
#include "actors/state/networks/leases.hpp"
#include "actors/state/restrictions/restrictions.hpp"
#include "schemas/applications.hpp"
#include "schemas/basic/text_rules.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/box/nic_text.hpp"
#include "schemas/expanded.hpp"
#include "schemas/features.hpp"
#include "schemas/intent.hpp"
#include "schemas/net/network_config.hpp"
#include "schemas/net/ports.hpp"
#include "schemas/network_kinds.hpp"
#include "schemas/network_local_names.hpp"
#include "schemas/projects.hpp"
#include "schemas/relations/identities.hpp"
#include "schemas/relations/mac_patterns.hpp"
#include "storage/disk/sha256.hpp"

#include <algorithm>

namespace muster::instances {

namespace {

/// Type and link of a device: of its network, or as it says itself.
nic nic_on(const state_view& state, const string_map& device, member_id self, project_id of) {
  nic n;
  auto kind = value_in(device, "nictype");
  n.link = value_in(device, "parent");
  const auto named = value_in(device, "network");
  const auto row = find_network(state, of, named);
  if (!named.empty() && !row) return {};  // its link is another one's
  if (row) {
    const auto on = kind_of_network(row->type);
    kind = on.nictype;
    const auto part = row->across.parts.find(self);
    n.link = !on.has_parent                    ? local_network_name(*row)
             : part == row->across.parts.end() ? std::string{}
                                               : value_in(part->second.config, "parent");
  }
  if (row && kind_of_network(row->type).is_cluster_wide) n.type = nic_type::overlay;
  if (kind == "bridged" || kind == "p2p") n.type = nic_type::veth;
  if (kind == "p2p") n.link.clear();  // its other end is the host's
  if (kind == "macvlan") n.type = nic_type::macvlan;
  if (kind == "ipvlan") n.type = nic_type::ipvlan;
  if (kind == "routed") n.type = nic_type::routed;
  if (kind == "physical") n.type = nic_type::physical;
  const auto of_network = row ? value_in(row->config, "vlan") : std::string{};
  assign_vlan(n, of_network.empty() ? value_in(device, "vlan") : of_network);
  n.has_gvrp = units::is_true(value_in(of_network.empty() ? device : row->config, "gvrp"));
  if (const auto tagged = value_in(device, "vlan.tagged"); !tagged.empty())
    if (const auto ranges = net::parse_ports(tagged)) n.tagged_vlans = net::merged(*ranges);
  return n;
}

/// The same at each start: the lower half comes from the instance and the device.
std::string address_for(const std::string& uuid, const std::string& device) {
  return fill_mac_pattern(mac_pattern_in(uuid), sha256_hex(uuid + "/" + device));
}

/// Other end of an interface for which nobody has chosen one.
std::string host_name_for(const state_view& state, const std::string& uuid, const nic& n) {
  const auto config = state.only<server_config>().value_or(server_config{}).config;
  return generate_host_name(uuid, n, value_in(config, "instances.nic.host_name") == "mac");
}

std::optional<unsigned> decimal_in(const string_map& config, const char* key) {
  return net::parse_number(value_in(config, key), UINT32_MAX, net::number_syntax::lenient);
}

nic_rate rate_limit_of(const string_map& device, const char* direction) {
  const auto bits = [&](const char* suffix) {
    return nic_limit(device, direction, suffix).value_or(0);
  };
  return {.rate = bits(""), .bucket = bits(".bucket"), .burst = bits(".burst")};
}

/// Returns the NIC's fixed IPv6 address, or else the one that it derives from its MAC address. On
/// the overlay, a fixed address counts only if it is a free address of the network's subnet.
std::optional<net::address> ipv6_address_of(const string_map& device, const nic& n,
                                            const std::optional<network>& on) {
  const auto text = net::nic_address(device, "ipv6.address");
  if (text == "none") return std::nullopt;
  const auto fixed = net::address::parse(text);
  if (fixed && n.type != nic_type::overlay) return fixed;
  const auto subnet = on ? net::prefix::parse(value_in(on->config, "ipv6.address")) : std::nullopt;
  const auto hwaddr = net::mac_address::parse(n.hwaddr);
  if (!subnet || subnet->host.is_v4() || !hwaddr) return std::nullopt;
  if (fixed && subnet->addresses().contains(*fixed) && *fixed != subnet->host) return fixed;
  return net::eui64(*subnet, *hwaddr);
}

}  // namespace

std::vector<nic> nics_of(const state_view& state, const device_map& devices,
                         const std::string& seed, member_id self, project_id of) {
  std::vector<nic> all;
  for (const auto& [name, device] : devices) {
    if (value_in(device, "type") != "nic") continue;
    auto n = nic_on(state, device, self, of);
    if (n.type == nic_type::none ||
        (n.link.empty() && value_in(device, "nictype") != "p2p" && n.type != nic_type::routed))
      continue;
    n.device = name;
    n.name = value_in(device, "name");
    n.hwaddr = value_in(device, "hwaddr");
    if (n.hwaddr.empty() && n.type != nic_type::physical && n.type != nic_type::ipvlan)
      n.hwaddr = address_for(seed, name);
    if (n.type == nic_type::veth || n.type == nic_type::routed)
      n.host_name = value_in(device, "host_name");
    if ((n.type == nic_type::veth || n.type == nic_type::routed) && n.host_name.empty())
      n.host_name = host_name_for(state, seed, n);
    if (n.type == nic_type::overlay)
      n.host_name = "c" + sha256_hex(seed + "/" + name).substr(0, 12);
    if (n.type == nic_type::overlay)
      if (const auto address =
              ipv6_address_of(device, n, find_network(state, of, value_in(device, "network"))))
        n.ipv6 = {*address};
    n.mtu = decimal_in(device, "mtu");
    if (!n.mtu && (n.type == nic_type::physical || n.type == nic_type::macvlan))
      n.mtu = decimal_in(
          find_network(state, of, value_in(device, "network")).value_or(network{}).config, "mtu");
    n.queue = decimal_in(device, "queue.tx.length");
    nic_text::parse(value_in(device, "mode"), n.mode);
    if (units::is_true(value_in(device, "security.port_isolation"))) n.mode = nic_mode::isolated;
    n.ingress = rate_limit_of(device, "ingress");
    n.egress = rate_limit_of(device, "egress");
    n.priority = decimal_in(device, "limits.priority");
    if (n.priority && (*n.priority == 0 || !state::may_prioritize_traffic(state, of)))
      n.priority.reset();
    n.qdisc = value_in(device, "queue.discipline");
    n.qdisc_attachment = value_in(device, "queue.discipline.attach");
    n.is_connected = units::flag(value_in(device, "connected")).value_or(true);
    all.push_back(std::move(n));
  }
  return all;
}

namespace {

/// Further ranges that lead to an interface. @param family ipv4 or ipv6
std::vector<std::string> ranges_behind(const string_map& device, const std::string& family) {
  auto all = units::words(value_in(device, family + ".routes"));
  for (auto& one : units::words(value_in(device, family + ".routes.external")))
    all.push_back(std::move(one));
  return all;
}

bool has_own_acls(const state_view& state, const string_map& device) {
  return std::any_of(device.begin(), device.end(),
                     [](const auto& item) {
                       return item.first.starts_with("security.acls") && !item.second.empty();
                     }) &&
         supports(state, feature::nic_acls);
}

/// A value that does not parse is left out, so the filter drops its packets.
std::vector<net::prefix> prefixes_of(const string_map& device, const std::string& family,
                                     const std::optional<net::address>& own) {
  std::vector<net::prefix> all;
  if (own) all.push_back(net::prefix::of(*own));
  for (const auto& text : ranges_behind(device, family))
    if (const auto range = net::prefix::parse_route(text)) all.push_back(*range);
  return all;
}

/// Addresses that an interface may send under, and what a filter says of them.
void add_filter(const state_view& state, const instance& row, const string_map& device,
                const string_map& leases, nic& n) {
  if (n.type != nic_type::veth) return;
  const auto on = find_network(state, row.head.project, n.link);
  if (on && !n.mtu) {
    n.bridge_mtu = net::parse_network_config(on->config).mtu;
    // A tap does not know its former value, so it could not tell that the key was unset.
    if (!n.bridge_mtu && is_machine(row)) n.bridge_mtu = 1500;
  }
  // Other NICs' ACLs may trust an address, so a tenant's NIC with ACLs must keep to its own.
  const bool has_acls =
      on && has_own_acls(state, device) &&
      state::is_restricted(state.row<project>({}, {row.head.project.value}).value_or(project{}));
  const auto is_on = [&](const char* key) {
    return has_acls || units::is_true(value_in(device, key));
  };
  const bool filters_v4 = is_on("security.ipv4_filtering");
  const bool filters_v6 = is_on("security.ipv6_filtering");
  if (!is_on("security.mac_filtering") && !filters_v4 && !filters_v6) return;
  nic_filter filter{net::mac_address::parse(n.hwaddr).value_or(net::mac_address{})};
  const auto fixed = net::nic_address(device, "ipv4.address");
  if (filters_v4)
    filter.v4 = prefixes_of(
        device, "ipv4", net::address::parse(fixed.empty() ? value_in(leases, n.device) : fixed));
  if (filters_v6) filter.v6 = prefixes_of(device, "ipv6", ipv6_address_of(device, n, on));
  filter.is_in_vlan = n.vlan.has_value();
  filter.checks_destination = has_acls;
  if (on)
    if (const auto subnet =
            net::prefix::parse(net::without_leading_zeros(value_in(on->config, "ipv4.address"))))
      filter.broadcast = subnet->addresses().last;
  n.filter = filter_rules(filter);
}

/// Adds the NIC's priority to its filter, and names the filter. On an overlay network, the router
/// sets the priority.
void complete_filter(const state_view& state, const instance& row, nic& n) {
  if (n.priority && (n.type == nic_type::veth || n.type == nic_type::routed))
    n.filter.insert(0, "iifname \"%\" meta priority set " + std::to_string(*n.priority) + "\n");
  if (n.filter.empty()) return;
  const auto in = project_name(state, row.head.project);
  n.filter_label = filter_label(in == default_project ? "" : in, row.name, n.device,
                                sha256_hex(row.uuid + "/" + n.device).substr(0, 32));
}

void add_host_routing(const string_map& device, nic& n) {
  nic_text::assign(
      n, n.host_addresses,
      value_in(device, "ipv4.host_address") + "," + value_in(device, "ipv6.host_address"));
  for (const auto& [family, tables] : {std::pair{4, &n.ipv4_tables}, {6, &n.ipv6_tables}}) {
    const auto prefix = "ipv" + std::to_string(family);
    if (value_in(device, prefix + ".gateway") == "none") n.without_gateway.insert(family);
    if (units::flag(value_in(device, prefix + ".neighbor_probe")) == false)
      n.unprobed.insert(family);
    const auto extra = value_in(device, prefix + ".host_table");  // besides 254, the main table
    nic_text::assign(n, *tables,
                     extra.empty() ? value_in(device, prefix + ".host_tables") : "254," + extra);
    tables->vrf = value_in(device, "vrf");
  }
}

void add_ipvlan_addresses(const string_map& device, nic& n) {
  if (n.mode == nic_mode::unset) n.mode = nic_mode::l3s;
  for (const auto& [key, usual_length] :
       {std::pair{"ipv4.address", "/24"}, {"ipv6.address", "/64"}})
    for (const auto& text : units::words(value_in(device, key)))
      if (const auto address = net::prefix::parse_route(
              n.mode == nic_mode::l2 && text.find('/') == text.npos ? text + usual_length : text))
        n.ipvlan_addresses.push_back(*address);
  n.gateway = net::address::parse(value_in(device, "ipv4.gateway"));
  if (const auto gateway = net::address::parse(value_in(device, "ipv6.gateway")))
    n.gateway6 = {false, gateway};
}

/// What a wire needs to know of its network.
void add_way(const state_view& state, const instance& row, const string_map& device,
             const string_map& leases, nic& n) {
  const auto on = find_network(state, row.head.project, value_in(device, "network"));
  if (n.type == nic_type::ipvlan) add_ipvlan_addresses(device, n);
  if (n.type == nic_type::routed || n.type == nic_type::ipvlan) {
    nic_text::assign(n, n.ipv4, net::nic_address(device, "ipv4.address"));
    nic_text::assign(n, n.ipv6, net::nic_address(device, "ipv6.address"));
    add_host_routing(device, n);
    // The probe cannot be turned off until all members are upgraded.
    if (!supports(state, feature::extended_devices)) n.unprobed = {true, true};
    // A lost member may still answer for the address, which must not prevent a failover.
    if (std::ranges::any_of(state.all<member>(), [](const member& m) { return is_lost(m); }))
      n.unprobed = {true, true};
  }
  if (n.type != nic_type::overlay || !on) return;
  nic_text::assign(n, n.ipv4, value_in(leases, n.device));
  if (value_in(device, "ipv6.address") == "none" ||
      units::flag(value_in(on->config, "ipv6.dhcp")) == false)
    n.own6 = {false, std::nullopt};
  else if (!n.ipv6.empty() && units::is_true(value_in(on->config, "ipv6.l3only")))
    n.own6 = {false, net::prefix::of(n.ipv6.front())};
  nic_text::assign(n, n.gate, value_in(on->config, "bridge.hwaddr"));
  const auto most = decimal_in(on->config, "bridge.mtu");
  if (!n.mtu || most.value_or(0) < *n.mtu) n.mtu = most;
}

/// On the bridges that this cluster has made.
std::vector<reservation> reservations_of(const state_view& state, const device_map& devices,
                                         const instance& row, const std::vector<nic>& nics,
                                         const string_map& leases) {
  std::vector<reservation> all;
  for (const auto& n : nics) {
    const bool is_wire = n.type == nic_type::overlay;
    if (n.type != nic_type::veth && !is_wire) continue;
    const auto named = is_wire ? value_in(devices.at(n.device), "network") : n.link;
    const auto on = find_network(state, row.head.project, named);
    if (!on || !kind_of_network(on->type).has_dhcp_and_dns) continue;
    const auto name = state::dns_name_on(state, *on, row);
    const auto mode = value_in(on->config, "dns.mode");
    auto address = net::nic_address(devices.at(n.device), "ipv4.address");
    if (const auto lease = leases.find(n.device); lease != leases.end()) address = lease->second;
    if (address == "none") continue;
    // A filter lets only one address pass, so DHCPv6 must not give another.
    const auto& device = devices.at(n.device);
    const bool is_reserved =
        !net::nic_address(device, "ipv6.address").empty() ||
        (units::is_true(value_in(on->config, "ipv6.dhcp.stateful")) &&
         (is_wire || units::is_true(value_in(device, "security.ipv6_filtering")) ||
          has_own_acls(state, device) || state::has_nat_proxy_to(devices, "[::]")));
    const auto address6 = is_reserved ? ipv6_address_of(device, n, on) : std::nullopt;
    all.push_back({n.link, n.device, n.hwaddr, address, mode == "dynamic" ? "" : name,
                   address6 ? address6->text() : ""});
  }
  return all;
}

/// Returns the address for a NAT proxy device that connects to the wildcard: the first static
/// address of the instance, or else the first assigned one on a bridge.
std::optional<net::address> proxy_target(const state_view& state, const instance& row,
                                         const device_map& devices, const std::vector<nic>& nics,
                                         bool is_v6) {
  for (const auto& n : nics)
    for (const auto& text : units::words(
             net::nic_address(devices.at(n.device), is_v6 ? "ipv6.address" : "ipv4.address")))
      if (const auto fixed = net::address::parse(text)) return fixed;
  for (const auto& n : nics) {
    if (n.type != nic_type::veth) continue;
    const auto assigned =
        is_v6 ? ipv6_address_of(devices.at(n.device), n,
                                find_network(state, row.head.project, n.link))
              : net::address::parse(value_in(state::leases_of(state, row), n.device));
    if (assigned) return assigned;
  }
  return std::nullopt;
}

void resolve_proxy_targets(const state_view& state, const instance& row, device_map& devices,
                           const std::vector<nic>& nics) {
  for (auto& [name, device] : devices) {
    if (value_in(device, "type") != "proxy" || !units::is_true(value_in(device, "nat"))) continue;
    auto& connect = device["connect"];
    const auto to = parse_proxy_address(connect);
    if (!to || (to->host != "0.0.0.0" && to->host != "::")) continue;
    if (const auto target = proxy_target(state, row, devices, nics, to->is_v6()))
      connect.replace(connect.find(to->host), to->host.size(), target->text());
  }
}

/// A running guest keeps its MAC addresses, so filters, routes and DHCP must keep them too.
void keep_running_addresses(container& c, device_map& devices) {
  const auto has = vms::running_hardware(c);
  if (!has) return;
  for (const auto& [name, one] : has->devices) {
    const auto device = devices.find(name);
    if (one.kind() != "nic" || device == devices.end() || value_in(device->second, "type") != "nic")
      continue;
    auto next = value_in(device->second, "hwaddr");
    if (next.empty()) next = address_for(c.uuid, name);
    const auto running = value_in(one.attributes, "hwaddr");
    if (next == running) continue;
    device->second["hwaddr"] = running;
    if (text_rules::lower(next) != text_rules::lower(running))
      c.config[vms::next_hwaddr_key(name)] = next;
  }
}

}  // namespace

void add_nics(const state_view& state, const instance& row, device_map& devices, container& c) {
  if (is_machine(row)) keep_running_addresses(c, devices);
  c.nics = nics_of(state, devices, row.uuid, row.owner, row.head.project);
  const auto leases = state::leases_of(state, row);
  for (auto& n : c.nics) {
    std::string routes;
    for (const char* family : {"ipv4", "ipv6"})
      for (const auto& one : ranges_behind(devices.at(n.device), family)) routes += one + ",";
    nic_text::assign(n, n.routes, routes);
    if (n.type == nic_type::macvlan && is_machine(row))
      n.host_name = "mac" + sha256_hex(row.uuid + "/" + n.device).substr(0, 12);
    add_filter(state, row, devices.at(n.device), leases, n);
    complete_filter(state, row, n);
    add_way(state, row, devices.at(n.device), leases, n);
  }
  c.reservations = reservations_of(state, devices, row, c.nics, leases);
  // A nested NIC has no interface of its own; the router of its network connects it.
  std::erase_if(c.nics,
                [&](const nic& n) { return !value_in(devices.at(n.device), "nested").empty(); });
  resolve_proxy_targets(state, row, devices, c.nics);
  if (is_application(c.config)) configure_addresses(state, row, devices, c);
}

}  // namespace muster::instances

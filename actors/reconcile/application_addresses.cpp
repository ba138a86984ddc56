#include "actors/reconcile/application_addresses.hpp"

#include "actors/state/instance_references.hpp"
#include "actors/state/networks/leases.hpp"
#include "schemas/basic/ip_text.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/box/nic_text.hpp"
#include "schemas/net/address.hpp"
#include "schemas/projects.hpp"

namespace muster::instances {

namespace {

/// Applies the addresses in CIDR notation and the gateways that the NIC device itself sets.
void apply_static_keys(const string_map& device, nic& n) {
  if (n.type == nic_type::routed || n.type == nic_type::ipvlan) return;
  if (const auto own = net::prefix::parse(value_in(device, "ipv4.address"))) n.own = own;
  if (const auto gateway = net::address::parse(value_in(device, "ipv4.gateway")))
    n.gateway = gateway;
  if (const auto own = value_in(device, "ipv6.address"); own == "none" || net::prefix::parse(own))
    n.own6 = {false, net::prefix::parse(own)};
  if (const auto gateway = value_in(device, "ipv6.gateway"); gateway != "auto")
    n.gateway6 = {gateway.empty(), net::address::parse(gateway)};
}

}  // namespace

void configure_addresses(const state_view& s, const instance& row, const device_map& devices,
                         container& c) {
  const auto leases = state::leases_of(s, row);
  auto stated = value_in(c.config, "oci.address");
  bool has_uplink = !stated.empty() && c.config.contains("oci.gateway");
  for (const auto& n : c.nics)
    has_uplink = has_uplink || net::address::parse(value_in(devices.at(n.device), "ipv4.gateway"));
  for (auto& n : c.nics) {
    const auto on = find_network(s, row.head.project, state::link_of(devices.at(n.device)));
    if (!on || !leases.contains(n.device)) {
      if (n.type == nic_type::routed || n.type == nic_type::overlay || n.type == nic_type::ipvlan ||
          stated.empty())
        continue;
      nic_text::assign(n, n.own, std::exchange(stated, {}));
      nic_text::assign(n, n.gateway, value_in(c.config, "oci.gateway"));
      continue;
    }
    const auto set = [&](const char* key, const std::string& otherwise) {
      return on->config.contains(key) ? on->config.at(key) : otherwise;
    };
    const auto range = set("ipv4.address", "/");
    const auto own = ip_text::without_prefix_length(range);
    nic_text::assign(
        n, n.own,
        leases.at(n.device) +
            (units::is_true(set("ipv4.l3only", "")) ? "/32" : range.substr(range.find('/'))));
    if (const auto gateway = set("ipv4.dhcp.gateway", own);
        gateway != "none" && value_in(devices.at(n.device), "ipv4.gateway") != "none" &&
        !std::exchange(has_uplink, true))
      nic_text::assign(n, n.gateway, gateway);
    const auto domain = set("dns.domain", "incus");
    c.config.try_emplace(dhcp_name_servers_key, set("dns.nameservers", own));
    c.config.try_emplace(dhcp_search_key, set("dns.search", domain));
    for (auto& r : c.reservations)
      if (r.device == n.device && n.type != nic_type::overlay) r.domain = domain;
  }
  for (auto& n : c.nics) apply_static_keys(devices.at(n.device), n);
}

}  // namespace muster::instances

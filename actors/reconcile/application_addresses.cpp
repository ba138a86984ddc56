#include "actors/reconcile/application_addresses.hpp"

#include "actors/state/instance_references.hpp"
#include "actors/state/networks/leases.hpp"
#include "schemas/basic/ip_text.hpp"
#include "schemas/projects.hpp"

namespace muster::instances {

void configure_addresses(const state_view& s, const instance& row, const device_map& devices,
                         container& c) {
  const auto leases = state::leases_of(s, row);
  auto stated = value_in(c.config, "oci.address");
  bool has_uplink = !stated.empty() && c.config.contains("oci.gateway");
  for (auto& n : c.nics) {
    const auto on = find_network(s, row.head.project, state::link_of(devices.at(n.device)));
    if (!on || !leases.contains(n.device)) {
      if (n.type == routed_type || n.type == wire_type || stated.empty()) continue;
      n.own = std::exchange(stated, {});
      n.gateway = value_in(c.config, "oci.gateway");
      continue;
    }
    const auto set = [&](const char* key, const std::string& otherwise) {
      return on->config.contains(key) ? on->config.at(key) : otherwise;
    };
    const auto range = set("ipv4.address", "/");
    const auto own = ip_text::without_prefix_length(range);
    n.own = leases.at(n.device) + range.substr(range.find('/'));
    if (const auto gateway = set("ipv4.dhcp.gateway", own);
        gateway != "none" && !std::exchange(has_uplink, true))
      n.gateway = gateway;
    const auto domain = set("dns.domain", "incus");
    c.config.try_emplace(dhcp_name_servers_key, set("dns.nameservers", own));
    c.config.try_emplace(dhcp_search_key, set("dns.search", domain));
    for (auto& r : c.reservations)
      if (r.device == n.device && n.type != wire_type) r.domain = domain;
  }
}

}  // namespace muster::instances

#include "actors/networks/bgp/announcements.hpp"

#include "actors/host/instance_devices/reservations.hpp"
#include "actors/reconcile/instance_spec.hpp"
#include "actors/state/lifecycle.hpp"
#include "actors/state/network_users.hpp"
#include "actors/state/networks/host_reports.hpp"
#include "actors/state/networks/leases.hpp"
#include "actors/state/networks/network_checks.hpp"
#include "actors/state/networks/uplinks.hpp"
#include "schemas/basic/text_rules.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/net/network_config.hpp"
#include "schemas/network_kinds.hpp"

namespace muster::networks {

namespace {

std::optional<net::address> configured_next_hop(const network& bridge, member_id self, int family) {
  const auto own = bridge.across.parts.find(self);
  if (own == bridge.across.parts.end()) return std::nullopt;
  return net::address::parse(
      value_in(own->second.config, "bgp.ipv" + std::to_string(family) + ".nexthop"));
}

class route_collector {
public:
  route_collector(const state_view& s, member_id self, const std::string& data_dir)
      : s_(s), self_(self), data_dir_(data_dir), hosts_(state::member_hosts(s)) {}

  bgp_routes collect() && {
    for (const auto& row : s_.all<network>()) {
      const auto config = net::parse_network_config(row.config);
      if (row.across.is_pending || !kind_of_network(row.type).has_dhcp_and_dns ||
          !config.has_uplink)
        continue;
      const auto own = row.across.parts.find(self_);
      if (const auto uplink = state::uplink_network_of(s_, row))
        add_behind_uplink(row, config, *uplink);
      else if (own != row.across.parts.end() && own->second.state != part_state::pending)
        add_behind_host(row, config);
    }
    return std::move(routes_);
  }

private:
  /// The outside address follows the gateway, so every member can announce it as the next hop. On a
  /// bridge, however, only the gateway's host can reach that address.
  void add_behind_uplink(const network& row, const net::network_config& config,
                         const network& uplink) {
    for (const auto& prefix : state::external_prefixes(s_, row))
      if (uplink.type != "bridge")
        routes_.try_emplace(prefix, bgp_route{config.family(prefix.host.family).outside_address,
                                              state::path_of(s_, row)});
      else if (uplink.gateway == self_)
        add(uplink, prefix, row);
  }

  void add_behind_host(const network& row, const net::network_config& config) {
    for (const auto* one : {&config.ipv4, &config.ipv6}) {
      if (one->gateway && !one->has_nat) add(row, one->gateway->subnet(), row);
      if (one->has_nat && one->nat_address) add(row, net::prefix::of(*one->nat_address), row);
    }
    for (const auto where : {table::network_forward, table::load_balancer})
      s_.each(where, project_id{row.head.id.value}, [&](const object& service) {
        const auto* forward = std::get_if<network_forward>(&service);
        const auto listen = net::address::parse(name_of(service));
        const bool is_elsewhere = forward && forward->location && forward->location != self_;
        if (listen && !is_elsewhere && !config.is_in_subnet(*listen))
          add(row, net::prefix::of(*listen), service);
        return true;
      });
    state::each_instance_on(s_, row, [&](const instance& user, const device_map& nics) {
      if (user.owner != self_ ||
          (user.status != instance_status::running && user.status != instance_status::frozen))
        return;
      const auto in = s_.row<project>({}, {user.head.project.value}).value_or(project{});
      for (const auto& [name, nic] : nics)
        for (const auto& route : state::routes_of_nic(nic, ".routes.external"))
          if (state::may_use_external_addresses(in, *ip_text::parse(route.text())))
            add(row, route, user);
      for (const int family : {4, 6})
        if (units::is_true(value_in(row.config, "bgp.ipv" + std::to_string(family) + ".instances")))
          add_addresses(row, config.family(family), user, nics);
    });
  }

  void add_addresses(const network& bridge, const net::family_config& of, const instance& user,
                     const device_map& nics) {
    if (!of.gateway) return;
    const bool is_v4 = of.gateway->host.is_v4();
    for (const auto& nic : instances::nics_of(s_, nics, user.uuid, self_, user.head.project)) {
      auto text = net::nic_address(nics.at(nic.device), is_v4 ? "ipv4.address" : "ipv6.address");
      if (text.empty() && is_v4) text = value_in(state::leases_of(s_, user), nic.device);
      if (text.empty() && is_v4)
        text = value_in(instances::lent_addresses(data_dir_, bridge.name),
                        text_rules::lower(nic.hwaddr));
      if (const auto hwaddr = net::mac_address::parse(nic.hwaddr); text.empty() && !is_v4 && hwaddr)
        text = net::eui64(*of.gateway, *hwaddr).text();
      if (const auto address = net::address::parse(text);
          address && of.gateway->addresses().contains(*address))
        add(bridge, net::prefix::of(*address), user);
    }
  }

  /// Adds a route through this member's host. The address of a member is never announced, because
  /// that would divert the member's traffic.
  void add(const network& through, const net::prefix& prefix, const object& owner) {
    if (prefix == net::prefix::of(prefix.host) &&
        std::ranges::any_of(hosts_,
                            [&](const auto& host) { return host.has_address(prefix.host); }))
      return;
    routes_.try_emplace(prefix, bgp_route{configured_next_hop(through, self_, prefix.host.family),
                                          state::path_of(s_, owner)});
  }

  const state_view& s_;
  member_id self_;
  const std::string& data_dir_;
  std::vector<state::member_host> hosts_;
  bgp_routes routes_;
};

}  // namespace

bgp_routes announcements_of(const state_view& s, member_id self, const std::string& data_dir) {
  return route_collector(s, self, data_dir).collect();
}

}  // namespace muster::networks

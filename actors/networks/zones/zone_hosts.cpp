#include "actors/networks/zones/zone_hosts.hpp"

#include "actors/host/instance_devices/reservations.hpp"
#include "actors/reconcile/instance_spec.hpp"
#include "actors/state/networks/acls.hpp"
#include "actors/state/networks/uplinks.hpp"
#include "schemas/basic/ip_text.hpp"
#include "schemas/basic/text_rules.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/box/nic_text.hpp"
#include "schemas/expanded.hpp"
#include "schemas/net/network_config.hpp"
#include "schemas/network_kinds.hpp"
#include "schemas/network_local_names.hpp"
#include "schemas/projects.hpp"

#include <algorithm>
#include <set>

namespace muster::networks {

namespace {

bool names_zone(const network& n, const char* key, const std::string& zone) {
  const auto all = units::words(value_in(n.config, key));
  return std::find(all.begin(), all.end(), zone) != all.end();
}

/// Collects the hosts that one network contributes to one zone.
struct zone_network {
  const acting_member& me;
  const network_zone& zone;
  const network& of;
  string_map lent;
  std::vector<zone_host> hosts{};

  /// Returns the domain of a project's hosts; empty if they are not in this zone. A reverse zone
  /// covers all projects that have a forward zone on the network.
  [[nodiscard]] std::string domain_of(project_id project) const {
    const auto home = home_of(*me.view, project, "networks.zones");
    if (!is_reverse(zone)) return home == zone.head.project ? zone.name : "";
    for (const auto& forward : units::words(value_in(of.config, "dns.zone.forward")))
      if (me.view->find(table::network_zone, home, forward)) return forward;
    return home == zone.head.project ? net::parse_network_config(of.config).domain.text() : "";
  }

  void add_routers() {
    const auto& s = *me.view;
    const auto domain = domain_of(state::home_of_acls(s, of));
    if (domain.empty()) return;
    for (const char* key : {"ipv4.address", "ipv6.address"})
      add(domain, of.name + ".gw", ip_text::without_prefix_length(value_in(of.config, key)));
    for (const auto& overlay : state::overlays_on(s, of))
      for (const int family : {4, 6})
        add(domain,
            project_name(s, state::home_of_acls(s, overlay)) + "-" + overlay.name + ".uplink",
            value_in(overlay.config, net::outside_address_key(family)));
  }

  void add(const std::string& domain, const std::string& name, const std::string& text) {
    const auto address = net::address::parse(net::without_leading_zeros(text));
    if (!address) return;  // the text is "none", or DHCP has not assigned an address yet
    const bool is_v4 = address->is_v4();

    const bool is_wanted =
        is_reverse(zone)
            ? names_zone(of, is_v4 ? "dns.zone.reverse.ipv4" : "dns.zone.reverse.ipv6", zone.name)
            : names_zone(of, "dns.zone.forward", zone.name);
    const bool is_hidden = !units::flag(value_in(zone.config, "network.nat")).value_or(true) &&
                           units::is_true(value_in(of.config, is_v4 ? "ipv4.nat" : "ipv6.nat"));
    if (is_wanted && !is_hidden) hosts.push_back({name, *address, domain});
  }

  void add_instance(const instance& i) {
    const auto& s = *me.view;
    const auto domain = domain_of(i.head.project);
    if (domain.empty()) return;
    const auto devices = expand(s, i).devices;
    string_map leases;
    for (const auto& l : s.referring<network_lease>(by_id(table::instance, i.head.id)))
      leases[l.device] = l.name;
    for (const auto& nic : instances::nics_of(s, devices, i.uuid, i.owner, i.head.project)) {
      if (nic.link != local_network_name(of)) continue;
      const auto& device = devices.at(nic.device);
      const auto v4 = net::nic_address(device, "ipv4.address");
      const auto v6 = net::nic_address(device, "ipv6.address");
      const auto given = value_in(leases, nic.device);
      add(domain, i.name,
          !given.empty()       ? given
          : !v4.empty()        ? v4
          : i.owner == me.self ? value_in(lent, text_rules::lower(nic.hwaddr))
                               : std::string{});
      add(domain, i.name,
          nic.type == instances::nic_type::overlay ? instances::nic_text::format(nic.ipv6)
          : !v6.empty()                            ? v6
                        : ip_text::eui64(value_in(of.config, "ipv6.address"), nic.hwaddr));
    }
  }
};

}  // namespace

std::vector<zone_host> hosts_in(const acting_member& me, const network_zone& z,
                                const std::string& data_dir) {
  std::vector<zone_host> all;
  const auto& s = *me.view;
  for (const auto& n : s.all<network>()) {
    if (!kind_of_network(n.type).has_dhcp_and_dns || n.across.is_pending) continue;
    if (!names_zone(n, "dns.zone.forward", z.name) &&
        !names_zone(n, "dns.zone.reverse.ipv4", z.name) &&
        !names_zone(n, "dns.zone.reverse.ipv6", z.name))
      continue;
    zone_network one{me, z, n, instances::lent_addresses(data_dir, local_network_name(n))};
    one.add_routers();
    std::set<object_id> seen;
    const auto look = [&](const instance& i) {
      if (seen.insert(i.head.id).second) one.add_instance(i);
    };
    each_user_of(s, {table::network, n.name}, look);
    each_user_of(s, by_link(n.name), look);
    all.insert(all.end(), one.hosts.begin(), one.hosts.end());
  }
  return all;
}

}  // namespace muster::networks

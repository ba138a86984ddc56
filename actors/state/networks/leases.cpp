#include "actors/state/networks/leases.hpp"

#include "actors/state/handlers.hpp"
#include "actors/state/instance_references.hpp"
#include "actors/state/network_users.hpp"
#include "schemas/applications.hpp"
#include "schemas/basic/ip_text.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/expanded.hpp"
#include "schemas/features.hpp"
#include "schemas/net/network_config.hpp"
#include "schemas/network_kinds.hpp"
#include "schemas/projects.hpp"

#include <algorithm>

namespace muster::state {

namespace {

/// A NIC that needs an IPv4 lease on its network.
struct lease_request {
  std::string device;
  network on;
  std::string fixed;  ///< the requested static address; empty if any address will do
  ip_text::span range{};
  std::vector<std::string> lent{};
  std::vector<std::string> held{};
  /// Whether the lease only makes an ordinary DHCP address known, and so comes from the DHCP
  /// ranges.
  bool is_dynamic = false;
  /// Whether only a DNS zone needs the lease. Without a free address, the NIC uses plain DHCP.
  bool is_optional = false;
  [[nodiscard]] bool excludes(const std::string& address) const {
    return !kind_of_network(on.type).is_cluster_wide &&
           std::find(lent.begin(), lent.end(), address) != lent.end();
  }
};

/// Returns whether a NAT proxy device, or the DNS zones on other members, must know the address
/// that the bridge's DHCP server gives to the instance.
bool needs_known_address(const state_view& s, const network& on, const device_map& devices) {
  if (on.type != "bridge" || units::flag(value_in(on.config, "ipv4.dhcp")) == false) return false;
  const bool has_zone =
      !(value_in(on.config, "dns.zone.forward") + value_in(on.config, "dns.zone.reverse.ipv4"))
           .empty();
  return has_nat_proxy_to(devices, "0.0.0.0") ||
         (has_zone && s.only<cluster>().value_or(cluster{}).enabled);
}

std::vector<lease_request> lease_requests_of(const state_view& s, const instance& of) {
  std::vector<lease_request> all;
  const auto devices = expand(s, of).devices;
  const auto level = s.cluster_level();
  const bool asks_no_dhcp =
      is_application(of.config) && supports(level, feature::application_containers);
  for (const auto& [name, device] : devices) {
    if (value_in(device, "type") != "nic") continue;
    const bool is_filtered = units::is_true(value_in(device, "security.ipv4_filtering")) ||
                             (supports(level, feature::nic_acls) && has_own_policy(device));
    auto on = find_network(s, of.head.project, link_of(device));
    if (!on) continue;
    const bool is_dynamic =
        !kind_of_network(on->type).is_cluster_wide && !is_filtered && !asks_no_dhcp;
    if (is_dynamic && (!supports(level, feature::stable_leases) ||
                       device.contains("ipv4.address") || !needs_known_address(s, *on, devices)))
      continue;
    const auto range = ip_text::parse(value_in(on->config, "ipv4.address"));
    const auto fixed = net::nic_address(device, "ipv4.address");
    if (range && fixed != "none")
      all.push_back(
          {name, *std::move(on), fixed, *range, units::words(value_in(of.config, lent_key)),
           units::words(supports(level, feature::stable_leases) ? value_in(of.config, held_key)
                                                                : ""),
           is_dynamic, is_dynamic && !has_nat_proxy_to(devices, "0.0.0.0")});
  }
  return all;
}

bool satisfies(const network_lease& l, const lease_request& w) {
  const auto has = ip_text::parse_one(l.name);
  return l.device == w.device && l.head.project.value == w.on.head.id.value &&
         (w.fixed.empty() ? has && ip_text::contains(w.range, *has) && !w.excludes(l.name)
                          : l.name == w.fixed);
}

bool is_listen_address(const state_view& s, const network& on, const std::string& address) {
  const project_id within{on.head.id.value};
  return kind_of_network(on.type).is_cluster_wide &&
         (s.find(table::network_forward, within, address) ||
          s.find(table::load_balancer, within, address)) &&
         supports(s, feature::exclusive_listen_addresses);
}

/// Returns whether an address is neither leased nor configured, even by a stopped instance, and is
/// not a listen address of the network.
bool is_free(const state_view& s, const network& on, const std::string& address) {
  const auto it = by_address(on.name, address);
  return !is_listen_address(s, on, address) &&
         !s.find(table::network_lease, {on.head.id.value}, address) &&
         !s.is_referred<instance>(it) && !s.is_referred<profile>(it);
}

std::string free_in(const state_view& s, const lease_request& w, const std::string& range,
                    const std::vector<std::string>& but) {
  const auto all = ip_text::parse(range);
  if (!all) return {};
  const auto gateway = ip_text::without_prefix_length(value_in(w.on.config, "ipv4.address"));
  auto one = *all;
  one.last = one.first;
  const auto is_in = [&](const std::string& other) {
    const auto others = ip_text::parse(other);
    return others && ip_text::contains(*others, one);
  };
  for (; one.first <= all->last; one = ip_text::next(one)) {
    // The network and broadcast addresses cannot be assigned.
    if (one.first == w.range.first || one.first == w.range.last) continue;
    if (std::any_of(but.begin(), but.end(), is_in)) continue;
    auto address = ip_text::text_of(one);
    if (address != gateway && !w.excludes(address) && is_free(s, w.on, address)) return address;
  }
  return {};
}

/// Returns the lowest free address. A bridge's DHCP server assigns from its ranges without
/// consulting the Raft log, so addresses outside those ranges are preferred.
/// @errors errc::refused
result<std::string> free_address(const state_view& s, const lease_request& w) {
  const auto whole = value_in(w.on.config, "ipv4.address");
  const auto ranges = units::words(value_in(w.on.config, "ipv4.dhcp.ranges"));
  const bool has_own_server = !kind_of_network(w.on.type).is_cluster_wide;
  for (const auto& held : has_own_server ? w.held : std::vector<std::string>{})
    if (const auto one = ip_text::parse_one(held); one && ip_text::contains(w.range, *one))
      if (auto address = free_in(s, w, held, {}); !address.empty()) return address;
  if (has_own_server && !ranges.empty() && !w.is_dynamic)
    if (auto address = free_in(s, w, whole, ranges); !address.empty()) return address;
  for (const auto& range : ranges.empty() ? std::vector{whole} : ranges)
    if (auto address = free_in(s, w, range, {}); !address.empty()) return address;
  return fail(errc::refused, "the network \"" + w.on.name + "\" has no free address: give it a " +
                                 "larger ipv4.address, or more ipv4.dhcp.ranges");
}

}  // namespace

bool has_leases(const state_view& s, const instance& of) {
  const auto has = s.referring<network_lease>(by_id(table::instance, of.head.id));
  auto wants = lease_requests_of(s, of);
  const auto is_granted = [&](const lease_request& w) {
    return std::ranges::any_of(has, [&](const network_lease& l) { return satisfies(l, w); });
  };
  std::erase_if(wants, [&](const lease_request& w) {
    return w.is_optional && !is_granted(w) && !free_address(s, w);
  });
  return has.size() == wants.size() && std::ranges::all_of(wants, is_granted);
}

void release_unused_leases(transaction& tx, const instance& of) {
  const auto leases = tx.referring<network_lease>(by_id(table::instance, of.head.id));
  if (leases.empty()) return;
  const auto wants = lease_requests_of(tx, of);
  for (const auto& lease : leases) {
    // If a NIC asks for a different address, an instance that is not stopped keeps using the old
    // address, so the old lease stays until the new one is granted.
    const auto is_used = [&](const lease_request& w) {
      return satisfies(lease, w) ||
             (of.status != instance_status::stopped && lease.device == w.device &&
              lease.head.project.value == w.on.head.id.value);
    };
    if (std::none_of(wants.begin(), wants.end(), is_used)) tx.erase(key_of(lease));
  }
}

string_map leases_of(const state_view& s, const instance& of) {
  string_map all;
  for (const auto& l : s.referring<network_lease>(by_id(table::instance, of.head.id)))
    all[l.device] = l.name;
  return all;
}

std::string dns_name_on(const state_view& s, const network& n, const instance& of) {
  const auto in = project_name(s, of.head.project);
  return in == default_project || n.head.project == of.head.project ? of.name : of.name + "." + in;
}

outcome handle(transaction& tx, const requestor&, const lease_addresses& b) {
  const auto of = tx.row<instance>(b.key.project, b.key.id);
  if (!of) return refuse(errc::not_found, "Instance not found");
  auto has = tx.referring<network_lease>(by_id(table::instance, of->head.id));
  auto wants = lease_requests_of(tx, *of);
  for (auto at = has.begin(); at != has.end();) {
    const auto kept = std::find_if(wants.begin(), wants.end(),
                                   [&](const lease_request& w) { return satisfies(*at, w); });
    if (kept == wants.end()) {
      ++at;
      continue;
    }
    wants.erase(kept);
    at = has.erase(at);
  }
  for (const auto& l : has) tx.erase(key_of(l));
  for (const auto& w : wants) {
    auto address = w.fixed.empty() ? free_address(tx, w) : result<std::string>(w.fixed);
    if (!address && w.is_optional) continue;
    if (!address) return refuse(address.error());
    if (tx.find(table::network_lease, {w.on.head.id.value}, *address))
      return refuse(errc::conflict,
                    "IP address \"" + *address + "\" already defined on another NIC");
    network_lease l;
    l.head.id = tx.next_object();
    l.head.project = {w.on.head.id.value};
    l.name = *std::move(address);
    l.holder = of->head.id;
    l.device = w.device;
    tx.put(l);
  }
  return done(of->head.id);
}

bool has_nat_proxy_to(const device_map& devices, const std::string& host) {
  return std::ranges::any_of(devices, [&](const auto& named) {
    return units::is_true(value_in(named.second, "nat")) &&
           value_in(named.second, "connect").find(":" + host + ":") != std::string::npos;
  });
}

}  // namespace muster::state

#include "actors/state/networks/uplinks.hpp"

#include "actors/state/handlers.hpp"
#include "actors/state/lifecycle.hpp"
#include "actors/state/network_users.hpp"
#include "actors/state/networks/host_reports.hpp"
#include "actors/state/restrictions/restrictions.hpp"
#include "actors/state/spreads/warnings.hpp"
#include "schemas/basic/quotes.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/problems/warning_types.hpp"

#include <set>

namespace muster::state {

namespace {

/// The outside addresses of one uplink network.
class outside_pool {
public:
  /// @param except an overlay network whose outside addresses count as free
  outside_pool(const state_view& s, const network& uplink, object_id except)
      : s_(s), name_(uplink.name), config_(net::parse_uplink_config(uplink.config)) {
    const auto take = [&](std::string_view text) {
      if (const auto one = net::address::parse(text)) taken_.insert(*one);
      return true;
    };
    for (const auto& other : s.all<network>())
      for (const int family : {4, 6}) {
        if (other.head.id != except) take(value_in(other.config, net::outside_address_key(family)));
        if (other.type == "bridge")
          take(value_in(other.config, "ipv" + std::to_string(family) + ".nat.address"));
      }
    for (const auto& overlay : overlays_on(s, uplink))
      for (const auto& used : external_prefixes(s, overlay)) routed_.push_back(used.addresses());
    each_instance_on(s, uplink, [&](const instance&, const device_map& nics) {
      for (const auto& [name, nic] : nics)
        for (const char* key : {"ipv4.address", "ipv6.address"}) take(net::nic_address(nic, key));
    });
    for (const auto where : {table::network_forward, table::load_balancer})
      s.each(where, std::nullopt, [&](const object& row) { return take(name_of(row)); });
    for (const auto& host : member_hosts(s)) {
      for (const auto& own : host.addresses) taken_.insert(own.host);
      taken_.insert(host.gateways.begin(), host.gateways.end());
    }
  }

  [[nodiscard]] bool is_free(const net::address& one) const {
    return is_on_link(one) && !taken_.contains(one) &&
           std::ranges::none_of(routed_,
                                [&](const net::range& used) { return used.contains(one); });
  }

  /// Keeps the network's outside addresses if they are on the uplink's link, and replaces them
  /// otherwise.
  status assign(network& overlay) {
    for (const int family : {4, 6}) {
      const auto* key = net::outside_address_key(family);
      if (const auto has = net::address::parse(value_in(overlay.config, key));
          has && is_on_link(*has))
        continue;
      overlay.config.erase(key);
      if (!config_.family(family).gateway) continue;
      const auto next = first_free(config_.family(family), overlay.head.id);
      if (!next)
        return fail(errc::bad_request, "Uplink network " + in_quotes(name_) +
                                           " has no free address for network " +
                                           in_quotes(overlay.name) + ": set or extend its ipv" +
                                           std::to_string(family) + ".ovn.ranges");
      taken_.insert(*next);
      overlay.config[key] = next->text();
    }
    return ok();
  }

private:
  [[nodiscard]] bool is_on_link(const net::address& one) const {
    const auto& gateway = config_.family(one.family).gateway;
    return gateway && gateway->host != one && gateway->addresses().first < one &&
           one < gateway->addresses().last;
  }

  [[nodiscard]] std::optional<net::address> first_free(const net::uplink_family& of,
                                                       object_id overlay) const {
    auto ranges = of.ranges;
    if (ranges.empty() && !of.gateway->host.is_v4())
      ranges.push_back(net::range::of(net::eui64(*of.gateway, outside_mac(s_, overlay))));
    for (const auto& range : ranges)
      for (auto one = range.first; range.contains(one) && of.gateway->addresses().contains(one);
           one = one.plus(1))
        if (is_free(one)) return one;
    return std::nullopt;
  }

  const state_view& s_;
  std::string name_;
  net::uplink_config config_;
  std::set<net::address> taken_;
  std::vector<net::range> routed_;  ///< never overlaps with the ranges of the uplink
};

}  // namespace

std::optional<network> uplink_network_of(const state_view& s, const network& overlay) {
  const auto name = value_in(overlay.config, "network");
  return name.empty() ? std::nullopt : s.by_name<network>({}, name);
}

std::vector<network> overlays_on(const state_view& s, const network& uplink) {
  std::vector<network> all;
  if (!net::is_uplink(uplink)) return all;
  s.each(table::network, std::nullopt, [&](const object& row) {
    if (const auto& one = std::get<network>(row); value_in(one.config, "network") == uplink.name)
      all.push_back(one);
    return true;
  });
  return all;
}

std::vector<std::string> allowed_uplinks(const state_view& s, project_id of) {
  const auto in = s.row<project>({}, {of.value}).value_or(project{});
  const auto listed = units::words(value_in(in.config, "restricted.networks.uplinks"));
  std::vector<std::string> names;
  for (const auto& row : s.all<network>(project_id{}))
    if (net::is_uplink(row) && (!is_restricted(in) || std::ranges::count(listed, row.name) != 0))
      names.push_back(row.name);
  return names;
}

net::mac_address outside_mac(const state_view& s, object_id network) {
  // The cluster's UUID keeps two clusters on one link apart.
  const auto uuid = s.only<cluster>().value_or(cluster{}).uuid;
  std::uint64_t number = 0;
  for (const char c : uuid) number = number * 131 + static_cast<unsigned char>(c);
  number += network.value;
  net::mac_address hwaddr{{2}};  // unicast, locally administered
  for (auto i = hwaddr.bytes.size() - 1; i > 0; --i, number >>= 8)
    hwaddr.bytes[i] = static_cast<std::uint8_t>(number);
  return hwaddr;
}

std::vector<net::prefix> external_listen_addresses(const state_view& s, const network& on) {
  const auto config = net::parse_network_config(on.config);
  std::vector<net::prefix> all;
  for (const auto where : {table::network_forward, table::load_balancer})
    s.each(where, project_id{on.head.id.value}, [&](const object& row) {
      const auto listen = net::address::parse(name_of(row));
      if (listen && !config.is_in_subnet(*listen)) all.push_back(net::prefix::of(*listen));
      return true;
    });
  return all;
}

std::vector<net::prefix> external_prefixes(const state_view& s, const network& overlay) {
  const auto config = net::parse_network_config(overlay.config);
  std::set<net::prefix> all;
  for (const auto* one : {&config.ipv4, &config.ipv6}) {
    if (one->gateway && !one->has_nat) all.insert(one->gateway->subnet());
    if (one->has_nat && one->nat_address) all.insert(net::prefix::of(*one->nat_address));
  }
  for (const auto& listen : external_listen_addresses(s, overlay)) all.insert(listen);
  each_instance_on(s, overlay, [&](const instance&, const device_map& nics) {
    for (const auto& [name, nic] : nics)
      for (const auto& route : routes_of_nic(nic, ".routes.external")) all.insert(route);
  });
  return {all.begin(), all.end()};
}

status allocate_outside_addresses(const state_view& s, const network* old, network& next) {
  const auto uplink = uplink_network_of(s, next);
  const auto before = old ? old->config : string_map{};
  const bool has_other_uplink = value_in(before, "network") != value_in(next.config, "network");
  for (const int family : {4, 6})
    if (const auto* key = net::outside_address_key(family);
        !uplink || (has_other_uplink && value_in(before, key) == value_in(next.config, key)))
      next.config.erase(key);
  if (!uplink) return ok();
  outside_pool pool(s, *uplink, next.head.id);
  for (const int family : {4, 6}) {
    const std::string key = net::outside_address_key(family);
    const auto text = value_in(next.config, key);
    if (text.empty() || text == value_in(before, key)) continue;
    if (const auto chosen = net::address::parse(text);
        !chosen || chosen->family != family || !pool.is_free(*chosen))
      return fail(errc::bad_request, "The value of " + key +
                                         " is not a free address on uplink network " +
                                         in_quotes(uplink->name) + ": leave the key out");
  }
  return pool.assign(next);
}

result<std::vector<network>> readdressed_overlays(const state_view& s, const network& uplink) {
  std::vector<network> changed;
  if (!net::is_uplink(uplink)) return changed;
  outside_pool pool(s, uplink, {});
  for (const auto& overlay : overlays_on(s, uplink)) {
    auto next = overlay;
    MUSTER_TRY(pool.assign(next));
    if (next != overlay) changed.push_back(std::move(next));
  }
  return changed;
}

outcome handle(transaction& tx, const requestor& who, const assign_gateway& b) {
  auto uplink = tx.row<network>({}, b.uplink);
  const auto gateway = tx.row<member>({}, {b.gateway.value});
  if (!uplink || (b.gateway && !gateway))
    return refuse(errc::not_found, "The uplink network or its new gateway no longer exists");
  if (uplink->gateway_term != b.term)
    return refuse(errc::changed, "The uplink network has got another gateway in the meantime");
  if (std::exchange(uplink->gateway, b.gateway) != b.gateway) {
    ++uplink->gateway_term;
    tx.put(*uplink);
    emit_for(tx, who, *uplink, "updated", {{"gateway", gateway ? gateway->name : ""}});
  }
  if (gateway || overlays_on(tx, *uplink).empty())
    settle(tx, warning_type::uplink_without_gateway, {}, key_of(*uplink));
  else
    raise(tx,
          {warning_type::uplink_without_gateway,
           {},
           key_of(*uplink),
           "Its overlay networks have no outside traffic. A gateway must be online, have a working "
           "parent interface and, if any member has the role ovn-chassis, have that role",
           severity::high});
  return done(b.uplink);
}

}  // namespace muster::state

#include "actors/networks/host/host_survey.hpp"

#include "actors/host/instance_devices/host_interface.hpp"
#include "actors/host/net/connections.hpp"
#include "actors/host/net/routes.hpp"
#include "actors/link/tls/resolver.hpp"
#include "actors/networks/drivers/bridge_link.hpp"
#include "actors/networks/drivers/host_settings.hpp"
#include "actors/networks/rules/router_routes.hpp"

#include <algorithm>
#include <netdb.h>

namespace muster::networks {

namespace {

/// Linux assigns ports from this number on to short-lived client sockets.
constexpr unsigned first_ephemeral_port = 32768;

bool is_ordinary(const net::address& address) {
  return net::reserved_use(net::range::of(address)).empty();
}

/// Returns whether the link is an uplink, a NIC's host side, or another local member's bridge.
bool is_internal(const std::string& data_dir, const host_net::link& link) {
  return link.name.starts_with("muo") || instances::is_generated_name(link.name) ||
         (link.alias.starts_with("muster") && link.alias != interface_mark(data_dir));
}

template <class Value>
std::vector<std::string> first_texts(const std::set<Value>& values) {
  std::vector<std::string> texts;
  for (const auto& value : values)
    if (texts.size() < reported_items_max) texts.push_back(value.text());
  return texts;
}

status add_routes(host_report& report, const std::string& data_dir, const host_links& host) {
  const auto routes = host_net::routes({});
  MUSTER_TRY(routes);
  std::set<net::prefix> destinations;
  std::set<net::address> gateways;
  for (const auto& route : *routes) {
    const auto* link = host.by_index(route.link_index);
    const bool is_ours =
        link && (is_internal(data_dir, *link) ||
                 (link->alias == interface_mark(data_dir) && route.protocol == route_protocol));
    if (is_ours || route.protocol == host_net::kernel_protocol) continue;
    if (route.gateway && is_ordinary(*route.gateway)) gateways.insert(*route.gateway);
    if (net::reserved_use(route.destination.addresses()).empty())
      destinations.insert(route.destination);
  }
  report.routes = first_texts(destinations);
  report.gateways = first_texts(gateways);
  return ok();
}

status add_listeners(host_report& report, const std::set<net::prefix>& addresses) {
  const auto sockets = host_net::listeners({});
  MUSTER_TRY(sockets);
  for (const auto& [protocol, local] : std::set(sockets->begin(), sockets->end())) {
    const auto& bound = local.address;
    const bool is_reachable =
        bound.bytes == net::address{}.bytes ||
        std::any_of(addresses.begin(), addresses.end(),
                    [&](const net::prefix& own) { return own.host == bound; });
    if (is_reachable && local.port != 0 && local.port < first_ephemeral_port &&
        report.listeners.size() < reported_items_max)
      report.listeners.push_back(state::listener_text(protocol, bound, local.port));
  }
  return ok();
}

/// Returns the address of this host that the name resolves to, preferring IPv4.
std::optional<net::address> own_address_named(const std::string& name, const host_links& host) {
  const auto found =
      tls::addresses_of(name + ":0", std::chrono::steady_clock::now() + std::chrono::seconds(5));
  if (!found) return std::nullopt;
  std::set<net::address> own;
  for (const auto* one = found->get(); one; one = one->ai_next) {
    char text[NI_MAXHOST] = "";
    ::getnameinfo(one->ai_addr, one->ai_addrlen, text, sizeof text, nullptr, 0, NI_NUMERICHOST);
    const auto address = net::address::parse(text);
    for (const auto& has : host.addresses)
      if (has.value.host == address) own.insert(*address);
  }
  const auto ordinary = std::find_if(own.begin(), own.end(), is_ordinary);
  if (own.empty()) return std::nullopt;
  return ordinary != own.end() ? *ordinary : *own.begin();
}

/// Returns the IP address that this member's host name resolves to; empty if the member's address
/// is not a host name. If the name cannot be resolved now, the last reported address is kept as
/// long as the host has it.
std::string tunnel_address_of(const acting_member& me, const host_links& host, bool resolves_name) {
  const auto name = state::host_part(me.view->row<member>({}, {me.self.value})->address);
  if (name.empty() || net::address::parse(name)) return {};
  const auto reported = net::address::parse(
      me.view->row<host_report>({}, {me.self.value}).value_or(host_report{}).tunnel_address);
  if (const auto now = resolves_name ? own_address_named(name, host) : std::nullopt)
    return now->text();
  const bool is_still_own =
      std::any_of(host.addresses.begin(), host.addresses.end(),
                  [&](const auto& has) { return has.value.host == reported; });
  return is_still_own ? reported->text() : std::string{};
}

}  // namespace

std::vector<net::prefix> foreign_addresses(const std::string& data_dir, const state_view& s,
                                           const host_links& host, const shared_addresses& shared) {
  std::vector<net::prefix> foreign;
  for (const auto& [index, address] : host.addresses) {
    const auto* link = host.by_index(index);
    if (!link || !is_ordinary(address.host) || is_internal(data_dir, *link) ||
        shared.is_shared(address))
      continue;
    if (link->alias == interface_mark(data_dir)) {
      const auto row = s.by_name<network>({}, link->name);
      if (!row || bridge_link(data_dir, link->name).own_addresses().contains(address) ||
          net::parse_network_config(row->config).family(address.host.family).gateway == address)
        continue;
    }
    foreign.push_back(address);
  }
  return foreign;
}

result<host_report> survey_host(const std::string& data_dir, const acting_member& me,
                                const host_links& host, const shared_addresses& shared,
                                bool resolves_name) {
  host_report report;
  const auto foreign = foreign_addresses(data_dir, *me.view, host, shared);
  const std::set<net::prefix> addresses(foreign.begin(), foreign.end());
  report.addresses = first_texts(addresses);
  std::set<net::address> held;
  for (const auto& one : host.addresses)
    if (shared.is_shared(one.value)) held.insert(one.value.host);
  for (const auto& address : held) report.shared_addresses.push_back(address.text());
  report.tunnel_address = tunnel_address_of(me, host, resolves_name);
  MUSTER_TRY(add_routes(report, data_dir, host));
  MUSTER_TRY(add_listeners(report, addresses));
  return report;
}

}  // namespace muster::networks

#include "actors/networks/drivers/stale_connections.hpp"

#include "actors/host/net/connections.hpp"
#include "actors/networks/rules/service_rules.hpp"

#include <algorithm>

namespace muster::networks {

namespace {

using host_net::tracked_connection;

const network_service* service_at(const std::vector<network_service>& services,
                                  const net::address& destination) {
  const auto at = std::find_if(services.begin(), services.end(), [&](const network_service& one) {
    return one.published.listen == destination || one.inner == destination;
  });
  return at == services.end() ? nullptr : &*at;
}

/// Returns whether the gateway of the uplink network, and no other member, has to translate the
/// connection's source.
bool needs_uplink_nat(const network_model& model, const tracked_connection& connection) {
  const auto& source = connection.source.address;
  if (!model.uplink || !model.config.is_in_subnet(source) ||
      !model.config.family(source.family).has_nat)
    return false;
  const auto has_target = [&](const net::range& one) {
    return one.contains(connection.target.address);
  };
  return std::ranges::none_of(model.internal, has_target) &&
         std::ranges::none_of(model.peers, [&](const peer_link& peer) {
           return std::ranges::any_of(peer.routes, has_target, &net::prefix::addresses);
         });
}

bool has_stale_target(const network_service* service, const tracked_connection& connection) {
  const auto targets =
      service ? targets_for(service->published, connection.protocol, connection.destination.port)
              : std::vector<state::port_target>{};
  const bool is_translated = connection.target != connection.destination;
  if (targets.empty()) return is_translated;
  if (connection.protocol == net::transport::tcp) return false;
  return std::none_of(targets.begin(), targets.end(), [&](const state::port_target& target) {
    return target.address == connection.target.address &&
           (!connection.protocol || target.port == connection.target.port);
  });
}

}  // namespace

status stale_connections::delete_stale(const host_net::netns& where, const network_model& model) {
  translations wanted{model.services, {}, model.uplink && model.uplink->gateway == model.self};
  for (const auto* one : {&model.config.ipv4, &model.config.ipv6})
    if (one->gateway && one->has_nat)
      wanted.nat.emplace_back(one->gateway->subnet(),
                              one->nat_address ? one->nat_address : one->outside_address);
  if (applied_ == wanted) return ok();
  std::vector<net::prefix> with_other_nat;
  for (const auto& [one, other] : {std::pair{&wanted, applied_ ? &*applied_ : &wanted},
                                   std::pair{applied_ ? &*applied_ : &wanted, &wanted}})
    for (const auto& nat : one->nat)
      if (std::count(other->nat.begin(), other->nat.end(), nat) == 0)
        with_other_nat.push_back(nat.first);
  const bool is_router = !where.file().empty();
  const auto is_stale = [&](const tracked_connection& connection) {
    const auto& destination = connection.destination.address;
    const auto leaves = [&](const net::prefix& subnet) {
      return subnet.addresses().contains(connection.source.address) &&
             !subnet.addresses().contains(connection.target.address);
    };
    if (std::any_of(with_other_nat.begin(), with_other_nat.end(), leaves)) return true;
    if (needs_uplink_nat(model, connection) &&
        connection.has_source_translation != wanted.is_gateway)
      return true;
    const auto* service = service_at(wanted.services, destination);
    if (is_router) return has_stale_target(service, connection);
    // On the host, other software translates addresses too, even at a forward's listen address. So
    // only connections to ports that muster forwards, or used to forward, can be stale.
    const auto* former = applied_ ? service_at(applied_->services, destination) : nullptr;
    const auto leads_somewhere = [&](const network_service* one) {
      return one &&
             !targets_for(one->published, connection.protocol, connection.destination.port).empty();
    };
    return (leads_somewhere(service) || leads_somewhere(former)) &&
           has_stale_target(service, connection);
  };
  const bool may_have_stale = applied_ || is_router || !wanted.services.empty();
  auto forgotten = may_have_stale ? host_net::delete_tracked_connections(where, is_stale) : ok();
  if (forgotten) applied_ = std::move(wanted);
  return forgotten;
}

}  // namespace muster::networks

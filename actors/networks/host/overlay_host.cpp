#include "actors/networks/host/overlay_host.hpp"

#include "actors/host/net/connections.hpp"
#include "actors/networks/drivers/dns_relay.hpp"
#include "actors/networks/encryption/wireguard_text.hpp"
#include "actors/networks/model_builder.hpp"
#include "actors/networks/rules/nft_text.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/problems/warning_types.hpp"
#include "storage/disk/sha256.hpp"

#include <algorithm>

namespace muster::networks {

namespace {

/// How long two members may report the same shared address before a warning is raised. It is longer
/// than a VRRP takeover, during which that is normal.
constexpr auto double_holding_tolerated = std::chrono::seconds(8);

firewall_openings openings_for(const acting_member& me, const std::vector<network>& overlays,
                               const host_model& model) {
  const auto config = me.view->only<server_config>().value_or(server_config{}).config;
  if (overlays.empty() || !units::flag(value_in(config, "network.firewall_rules")).value_or(true))
    return {};
  firewall_openings openings{{}, {R"(iifname "muo*")", R"(oifname "muo*")"}};
  for (const auto& host : model.hosts) {
    if (host.id != me.self || host.port == 0) continue;
    openings.input.push_back("udp dport " + std::to_string(host.port));
    if (std::any_of(overlays.begin(), overlays.end(), is_encrypted))
      openings.input.push_back("udp dport " + std::to_string(host.wireguard_port()));
  }
  if (!model.on_shared_addresses.empty()) openings.input.emplace_back("meta l4proto 112");  // VRRP
  if (needs_dns_relay())
    for (const std::string protocol : {"udp", "tcp"})
      openings.input.push_back(R"(iifname "muo*" )" + protocol + " dport " +
                               std::to_string(dns_relay_port));
  return openings;
}

/// Returns the address to which the host's NAT rules redirect the connection on its way to an
/// overlay network's router. Returns nothing if no forward or load balancer matches the connection.
std::optional<net::address> inner_for(const std::vector<network_service>& services,
                                      const host_net::tracked_connection& connection) {
  for (const auto& [published, inner] : services) {
    if (published.listen != connection.destination.address) continue;
    const auto takes = [&](const state::port_mapping& mapping) {
      return mapping.protocol == connection.protocol &&
             mapping.listen.contains(connection.destination.port);
    };
    if (published.default_target ||
        std::any_of(published.ports.begin(), published.ports.end(), takes))
      return inner;
  }
  return std::nullopt;
}

}  // namespace

overlay_host::overlay_host(std::string data_dir)
    : data_dir_(std::move(data_dir)), others_(data_dir_), shared_(data_dir_) {}

/// Deletes the host's tracked connections whose translation no longer matches the forwards and load
/// balancers. A UDP flow would otherwise keep the translation of its first packet, or the lack of
/// one, while it lasts.
status overlay_host::delete_stale_connections(const host_model& model) {
  auto wanted = model.on_members;
  for (auto& service : wanted) service.published.default_target.reset();
  for (auto service : model.on_shared_addresses) {
    // For a listen address that is not a member's own address, all ports are translated.
    service.published.default_target = service.inner;
    wanted.push_back(std::move(service));
  }
  if (wanted == translated_) return ok();
  auto forgotten =
      host_net::delete_tracked_connections({}, [&](const host_net::tracked_connection& one) {
        const auto inner = inner_for(wanted, one);
        const auto& target = one.target.address;
        if (inner_subnet(target.family).addresses().contains(target))
          return target != one.destination.address && inner != target;
        return inner && one.protocol == net::transport::udp && one.target == one.destination;
      });
  if (forgotten) translated_ = std::move(wanted);
  return forgotten;
}

status overlay_host::apply(const std::string& chains, const host_model& model,
                           const firewall_openings& openings) {
  const auto name = "muster_" + sha256_hex(data_dir_).substr(0, 8);
  const auto loaded = ruleset_.reconcile({{}, {"inet", name}}, nft::table("inet " + name, chains));
  has_rules_ = loaded.ok();
  MUSTER_TRY(loaded);
  auto opened = others_.reconcile(openings);
  auto forgotten = delete_stale_connections(model);
  return opened ? forgotten : opened;
}

void overlay_host::find_duplicate_addresses(const acting_member& me, const host_model& model,
                                            const host_links& host,
                                            std::map<net::address, std::string>& problems) {
  const auto now = std::chrono::steady_clock::now();
  auto before = std::exchange(held_twice_since_, {});
  for (const auto& [index, address] : host.addresses)
    for (const auto& other : model.hosts) {
      const auto& theirs = other.shared_addresses;
      if (other.id == me.self || other.is_offline || !shared_.is_shared(address) ||
          std::count(theirs.begin(), theirs.end(), address.host) == 0)
        continue;
      const auto since = before.try_emplace(address.host, now).first->second;
      held_twice_since_[address.host] = since;
      if (now - since > double_holding_tolerated)
        problems[address.host] = "Member " + other.name + " holds " + address.host.text() +
                                 " as well: let VRRP (IP protocol 112) pass between the members";
    }
}

void overlay_host::reconcile(const acting_member& me, const std::vector<network>& overlays,
                             const host_links& host, shared_addresses::claim strength,
                             warning_set& found) {
  host_model model{me.self, {}, {}, {}};
  if (!overlays.empty()) model.hosts = state::member_hosts(*me.view);
  std::set<net::address> of_members;
  for (const auto& own : foreign_addresses(data_dir_, *me.view, host, shared_))
    of_members.insert(own.host);
  for (const auto& member : model.hosts)
    for (const auto& own : member.addresses) of_members.insert(own.host);
  std::map<net::address, row_key> networks_of_shared;
  shared_addresses::task task{me.self, model.hosts, {}, me.view->only<cluster>()->vrrp_id};
  for (const auto& row : overlays)
    each_listen_address(
        *me.view, row, [&](const net::address& listen) { return of_members.contains(listen); },
        [&](const network_service& service, bool is_own) {
          (is_own ? model.on_members : model.on_shared_addresses).push_back(service);
          if (is_own) return;
          networks_of_shared[service.published.listen] = key_of(row);
          task.addresses.insert(service.published.listen);
        });
  // The rules come first: without them, a shared address would expose the host's own services.
  const auto done =
      apply(overlays.empty() ? "" : host_chains(model), model, openings_for(me, overlays, model));
  if (!done)
    found[{warning_type::network_rules_missing, {table::member, {}, {me.self.value}}}] =
        done.error().detail;
  // A member whose rules are missing cannot deliver the traffic.
  task.strength = has_rules_ ? strength : std::max(strength, shared_addresses::claim::last_resort);
  auto problems = shared_.reconcile(task, host);
  find_duplicate_addresses(me, model, host, problems);
  for (const auto& [address, why] : problems)
    if (const auto on = networks_of_shared.find(address); on != networks_of_shared.end())
      found[{warning_type::forward_addresses_unanswered, on->second}] = why;
}

status overlay_host::remove() {
  auto released = shared_.release();
  return released ? apply({}, {}, {}) : released;
}

}  // namespace muster::networks

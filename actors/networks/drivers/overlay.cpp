#include "actors/host/net/nftables.hpp"
#include "actors/host/process/process.hpp"
#include "actors/networks/drivers/dhcp.hpp"
#include "actors/networks/drivers/dns_relay.hpp"
#include "actors/networks/drivers/nested_ports.hpp"
#include "actors/networks/drivers/network_keys.hpp"
#include "actors/networks/drivers/overlay_router.hpp"
#include "actors/networks/drivers/stale_connections.hpp"
#include "actors/networks/encryption/key_pair.hpp"
#include "actors/networks/encryption/wireguard.hpp"
#include "actors/networks/load_failure.hpp"
#include "actors/networks/rules/dnsmasq_arguments.hpp"
#include "actors/networks/rules/router_rules.hpp"
#include "schemas/features.hpp"
#include "schemas/network_local_names.hpp"
#include "schemas/tunnel_keys.hpp"
#include "storage/data_layout.hpp"

#include <unistd.h>

/// The network type "ovn": one overlay network that spans all members. It does not use OVN, and has
/// that name because client tools know it.
namespace muster::networks {

namespace {

/// Stores `next` in `all` unless `all` already holds a failure. This lets independent steps run
/// after one step has failed.
void keep_first_failure(status& all, status next) {
  if (all) all = std::move(next);
}

class overlay_reconciler final : public network_reconciler {
public:
  overlay_reconciler(std::string data_dir, wireguard& encryption)
      : data_dir_(std::move(data_dir)), encryption_(encryption) {}

  [[nodiscard]] bool exists(const network& row) const override {
    return namespace_of(row).exists();
  }

  network_outcome reconcile(const network_task& task) override {
    if (::geteuid() != 0)
      return {fail(errc::refused, "a network needs root: this server runs as an ordinary user")};
    // Without dhcp_release, an address that another NIC had is not given out until that lease ends.
    if (!host::has_program("dhcp_release"))
      return {
          fail(errc::refused,
               "the program dhcp_release is missing: install the Debian package dnsmasq-utils")};
    const overlay_router router{data_dir_, task.model, namespace_of(task.model.row)};
    network_outcome outcome;
    if (!router.space.exists()) {
      outcome.missing = "its router was missing";
      routes_.clear();
      if (auto created = router.space.create(); !created) return {created};
    }
    // The firewall rules are loaded before the router forwards any packet.
    outcome.rules_status = reconcile_rules(task, router);
    if (!outcome.rules_status && !has_had_rules(router)) {
      outcome.built = outcome.rules_status;
      return outcome;
    }
    const bool has_current_rules = outcome.rules_status.ok();
    outcome.built = reconcile_gateway(router);
    keep_first_failure(outcome.built,
                       task.model.uplink ? reconcile_edge(router) : reconcile_uplink(router));
    if (has_current_rules) keep_first_failure(outcome.rules_status, reconcile_peers(router));
    keep_first_failure(outcome.rules_status, connect_members(task, router));
    if (has_current_rules) keep_first_failure(outcome.rules_status, reconcile_nested(router));
    keep_first_failure(outcome.rules_status, reconcile_routes(router, routes_));
    keep_first_failure(outcome.rules_status, reconcile_host_routes(router));
    // The routes come first, because they decide whether a connection is translated.
    if (has_current_rules)
      keep_first_failure(outcome.rules_status, connections_.delete_stale(router.space, task.model));
    keep_first_failure(outcome.built, serve_dns(router, outcome.missing));
    if (!task.model.config.is_encrypted) return outcome;
    const auto keys = key_pair_of(data_dir_, task.cluster);
    if (keys) outcome.member_config = {{public_tunnel_key, keys->public_key}};
    if (!keys) keep_first_failure(outcome.built, keys.error());
    return outcome;
  }

  /// Removes the network's router and its DNS and DHCP servers. The interfaces are deleted first,
  /// because the kernel destroys a namespace only some time after its last use.
  status remove(const network& built) override {
    if (::geteuid() != 0) return ok();  // without root, the network was never created
    const auto space = namespace_of(built);
    if (space.exists()) {
      const auto links = host_net::links(space);
      MUSTER_TRY(links);
      host_net::batch commands;
      for (const char* name : {"tun0", "out0", "gw0"})
        if (host_net::find_link(*links, name)) commands.add({"link", "del", "dev", name});
      MUSTER_TRY(commands.run(space));
      space.remove();
    }
    MUSTER_TRY(remove_unused_edges(data_dir_));
    auto stopped = dns_relay(paths::network(data_dir_, local_network_name(built))).stop();
    return stopped ? dhcp_server(data_dir_, local_network_name(built)).remove() : stopped;
  }

private:
  [[nodiscard]] host_net::netns namespace_of(const network& row) const {
    return host_net::netns(instances::router_of(data_dir_, local_network_name(row)));
  }

  static bool has_had_rules(const overlay_router& router) {
    const auto chains = host_net::firewall_chains(router.space);
    return chains && !chains->empty();
  }

  status reconcile_rules(const network_task& task, const overlay_router& router) {
    if (task.is_model_new || definition_.empty()) definition_ = router_rules(task.model);
    const auto loaded = ruleset_.reconcile({router.space, {"inet", "muster"}}, definition_);
    if (!loaded) return fail(loaded.error().code, load_failure + loaded.error().detail);
    return ok();
  }

  /// Listing a router's interfaces takes time, so this is skipped once none of them is nested.
  status reconcile_nested(const overlay_router& router) {
    const bool has_nested = std::ranges::any_of(
        router.model.ports, [](const network_port& port) { return port.nested.has_value(); });
    auto done = has_nested || may_have_nested_ ? reconcile_nested_ports(router) : ok();
    may_have_nested_ = has_nested || !done;
    return done;
  }

  /// Sets up the tunnel to the other members, through WireGuard if the network is encrypted. A
  /// member that cannot encrypt neither sends nor receives packets of an encrypted network.
  status connect_members(const network_task& task, const overlay_router& router) {
    if (!task.model.config.is_encrypted || tunnel_peers(task.model).empty())
      return reconcile_tunnel(router, {});
    const auto open_encryption = [&]() -> status {
      MUSTER_TRY(remove_plain_tunnel(router));
      return encryption_.open(task.cluster, task.model);
    };
    auto done = open_encryption();
    if (encryption_.space().exists())
      keep_first_failure(done, reconcile_tunnel(router, encryption_.space()));
    return done;
  }

  status serve_dns(const overlay_router& router, std::string& missing) const {
    const auto& model = router.model;
    const auto place = local_network_name(model.row);
    const dhcp_server dhcp(data_dir_, place);
    if (missing.empty() && !dhcp.is_running()) missing = "its DHCP server had exited";
    MUSTER_TRY(dhcp.set_names(overlay_names(model)));
    const auto link = model.config.has_uplink && !model.uplink
                          ? std::optional(uplink_of(data_dir_, model.row))
                          : std::nullopt;
    auto upstream = dns_relay(paths::network(data_dir_, place)).reconcile(link);
    if (upstream && model.uplink && !model.uplink->config.name_servers.empty())
      upstream = uplink_dnsmasq_arguments(model);
    auto arguments = router_dnsmasq_arguments(model.config);
    if (upstream) arguments.insert(arguments.end(), upstream->begin(), upstream->end());
    arguments.push_back("--addn-hosts=" + dhcp.names_file());
    auto served = dhcp.reconcile(router.space, arguments);
    return served && !upstream ? upstream.error() : served;
  }

  std::string data_dir_;
  wireguard& encryption_;
  std::string definition_;
  host_net::maintained_ruleset ruleset_;
  stale_connections connections_;
  std::set<host_net::route> routes_;
  bool may_have_nested_ = true;
};

/// Returns the leases of an overlay network, limited to the addresses that the cluster assigned.
/// dnsmasq's dynamic leases are omitted, because they include deleted instances.
std::vector<lease> overlay_leases(const std::string& data_dir, const network& row) {
  auto all = leases_on(data_dir, row);
  std::erase_if(all, [](const lease& one) { return std::string_view(one.type) == "dynamic"; });
  return all;
}

}  // namespace

network_driver overlay_driver() {
  network_driver d;
  d.name = "ovn";
  d.keys = overlay_keys();
  d.fill = fill_overlay_defaults;
  d.check = check_overlay;
  d.since_level = required_level(feature::overlay_networks);
  d.create = [](const std::string& data_dir, wireguard& encryption) {
    return std::make_unique<overlay_reconciler>(data_dir, encryption);
  };
  d.leases = overlay_leases;
  return d;
}

}  // namespace muster::networks

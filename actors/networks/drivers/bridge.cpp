#include "actors/host/net/nftables.hpp"
#include "actors/networks/drivers/bridge_link.hpp"
#include "actors/networks/drivers/dhcp.hpp"
#include "actors/networks/drivers/host_settings.hpp"
#include "actors/networks/drivers/network_keys.hpp"
#include "actors/networks/drivers/stale_connections.hpp"
#include "actors/networks/load_failure.hpp"
#include "actors/networks/rules/bridge_rules.hpp"
#include "actors/networks/rules/dnsmasq_arguments.hpp"

#include <unistd.h>

/// The network type "bridge": a Linux bridge on each member, with the same subnet on all members.
namespace muster::networks {

namespace {

host_net::ruleset_part part_of(bridge_table which, const std::string& bridge) {
  if (which == bridge_table::filter) return {{}, {"inet", "incus"}, "." + bridge};
  const char* family = which == bridge_table::nat4   ? "ip"
                       : which == bridge_table::nat6 ? "ip6"
                                                     : "bridge";
  return {{}, {family, "muster_" + bridge}};
}

/// Returns a warning text if another firewall has a chain that drops by default and whose table
/// never mentions the bridge. Returns an empty string otherwise.
result<std::string> blocking_chain(const std::string& bridge) {
  const auto chains = host_net::firewall_chains({});
  MUSTER_TRY(chains);
  for (const auto& chain : *chains) {
    if (!chain.drops_by_default || chain.attached_to == host_net::firewall_chain::hook::other)
      continue;
    const auto is_named = host_net::names_interface({}, chain.table, bridge);
    MUSTER_TRY(is_named);
    if (!*is_named)
      return "The chain " + chain.name + " of the firewall (table " + chain.table.family + " " +
             chain.table.name + ") drops packets by default, and none of its rules names " +
             bridge + ": containers on this bridge may get no address or have no connectivity";
  }
  return std::string{};
}

class bridge_reconciler final : public network_reconciler {
public:
  explicit bridge_reconciler(std::string data_dir) : data_dir_(std::move(data_dir)) {}

  [[nodiscard]] bool exists(const network& row) const override {
    const auto found = bridge_link(data_dir_, row.name).find();
    return found && found->has_value();
  }

  network_outcome reconcile(const network_task& task) override {
    if (::geteuid() != 0)
      return {fail(errc::refused, "a bridge needs root: this server runs as an ordinary user")};
    const auto& row = task.model.row;
    const auto name = net::interface_name::parse(row.name);
    if (!name)
      return {fail(errc::refused, "The name of the network is not a valid interface name")};
    const bridge_link link(data_dir_, row.name);
    if (auto renamed = follow_rename(task, link); !renamed) return {renamed};
    const auto before = link.find();
    if (!before) return {before.error()};
    network_outcome outcome;
    outcome.rules_status =
        reconcile_rules(task);  // load the rules before the bridge carries traffic
    outcome.built = build(task, link, *name, outcome.missing);
    if (!outcome.built && !*before && !task.previous)  // remove a new network that never worked
      if (auto undone = remove(row); !undone) outcome.rules_status = undone;
    if (auto checked = check_other_firewalls(task.model); !checked && outcome.rules_status)
      outcome.rules_status = checked;
    outcome.blocked_by_firewall = blocked_;
    return outcome;
  }

  status remove(const network& built) override {
    if (::geteuid() != 0) return ok();  // without root, the bridge was never created
    const bridge_link link(data_dir_, built.name);
    MUSTER_TRY(link.remove());
    // If an interface of this name was not created by this member, the chains for that name in the
    // shared nftables table may belong to its creator too, so they are not deleted.
    if (link.find())
      for (const auto which :
           {bridge_table::filter, bridge_table::nat4, bridge_table::nat6, bridge_table::ports})
        MUSTER_TRY(host_net::maintained_ruleset().reconcile(part_of(which, built.name), {}));
    rulesets_.clear();
    MUSTER_TRY(connections_.delete_stale({}, {}));
    return dhcp_server(data_dir_, built.name).remove();
  }

private:
  status follow_rename(const network_task& task, const bridge_link& next) {
    if (!task.previous || task.previous->name == task.model.row.name) return ok();
    auto renamed = bridge_link(data_dir_, task.previous->name).rename_to(next);
    return renamed ? remove(*task.previous) : renamed;
  }

  status reconcile_rules(const network_task& task) {
    if (task.is_model_new || definitions_.empty()) definitions_ = bridge_rules(task.model);
    status all = ok();
    for (const auto& [which, definition] : definitions_)
      if (auto done = rulesets_[which].reconcile(part_of(which, task.model.row.name), definition);
          !done)
        all = fail(done.error().code, load_failure + done.error().detail);
    return all ? connections_.delete_stale({}, task.model) : all;
  }

  status build(const network_task& task, const bridge_link& link, const net::interface_name& name,
               std::string& missing) const {
    const auto& config = task.model.config;
    auto done = link.reconcile(task, missing);
    const bool is_of_earlier_release =
        task.model.row.predates_isolation || task.model.has_older_members;
    const bool forwards = (config.ipv4.is_routed && !is_of_earlier_release) ||
                          config.ipv4.has_nat || !task.model.services.empty();
    if (done && config.ipv4.gateway && forwards) done = enable_ipv4_forwarding();
    if (done && config.ipv6.gateway) done = enable_ipv6_forwarding();
    MUSTER_TRY(done);
    const dhcp_server dhcp(data_dir_, name.text());
    auto arguments = bridge_dnsmasq_arguments(name, config);
    // Earlier releases served no DNS with these settings, so another server may need the port.
    if (is_of_earlier_release && !config.ipv4.has_dhcp && !config.ipv6.gateway) arguments.clear();
    if (is_of_earlier_release && config.names == net::dns_mode::none && !arguments.empty())
      arguments.emplace_back("--port=0");
    if (missing.empty() && !arguments.empty() && !dhcp.is_running())
      missing = "its DHCP server had exited";
    return dhcp.reconcile({}, arguments, config.raw_dnsmasq);
  }

  status check_other_firewalls(const network_model& model) {
    if (!model.config.ipv4.gateway) {
      blocked_.clear();
      checked_generation_.reset();
      return ok();
    }
    const auto generation = host_net::ruleset_generation({});
    MUSTER_TRY(generation);
    if (checked_generation_ == *generation) return ok();
    const auto chain = blocking_chain(model.row.name);
    MUSTER_TRY(chain);
    blocked_ = *chain;
    checked_generation_ = *generation;
    return ok();
  }

  std::string data_dir_;
  std::map<bridge_table, std::string> definitions_;
  std::map<bridge_table, host_net::maintained_ruleset> rulesets_;
  stale_connections connections_;
  std::optional<std::uint32_t> checked_generation_;
  std::string blocked_;
};

}  // namespace

network_driver bridge_driver() {
  network_driver d;
  d.name = "bridge";
  d.keys = bridge_keys();
  d.fill = fill_bridge_defaults;
  d.check = check_bridge;
  d.create = [](const std::string& data_dir, wireguard&) {
    return std::make_unique<bridge_reconciler>(data_dir);
  };
  d.leases = leases_on;
  return d;
}

}  // namespace muster::networks

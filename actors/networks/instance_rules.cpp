#include "actors/networks/instance_rules.hpp"

#include "actors/host/instance_devices/device_changes.hpp"
#include "actors/host/instance_devices/device_rules.hpp"
#include "actors/host/instance_devices/nic_filter.hpp"
#include "actors/host/instance_devices/running_devices.hpp"
#include "actors/reconcile/instance_spec.hpp"
#include "storage/data_layout.hpp"
#include "storage/disk/sha256.hpp"
#include "storage/instances/container_files.hpp"
#include "storage/owners/hanging_pools.hpp"

#include <algorithm>
#include <set>
#include <span>

namespace muster::networks {

namespace {

using instances::device_rules;
using instances::stored_rules;

constexpr auto instance_retry_interval = std::chrono::seconds(2);
constexpr std::size_t instances_per_transaction = 50;

struct instance_with_rules {
  row_key key;
  std::string directory;
  std::vector<device_rules> rules;
};

/// The chains of the host's ruleset. Each table is read once, when it is first needed.
class kernel_chains {
public:
  /// Returns a digest of the instance's stored rules and of their chains in the kernel. The digest
  /// is empty if the kernel has no rules at all for one of the devices.
  result<std::string> digest_for(const instance_with_rules& one) {
    std::set<std::string> parts;
    for (const auto& rules : one.rules) {
      const auto chains = read(instances::table_of(one.directory, rules));
      MUSTER_TRY(chains);
      std::string content;
      if (rules.of == device_rules::kind::forward)
        for (const auto& [name, text] : **chains) content += text;
      else
        for (const auto& name : instances::filter_chains(rules.subject))
          content += value_in(**chains, name);
      if (content.empty()) return content;
      parts.insert(sha256_hex(rules.commands + content));
    }
    std::string digest;
    for (const auto& part : parts) digest += part;
    return digest;
  }

private:
  /// Returns the policy and rules of each chain that has rules.
  result<const string_map*> read(const host_net::table_name& table) {
    if (const auto at = tables_.find(table); at != tables_.end()) return &at->second;
    if (!all_) all_ = host_net::firewall_chains({});
    if (!*all_) return all_->error();
    const auto rules = host_net::firewall_rules({}, table);
    MUSTER_TRY(rules);
    auto& chains = tables_[table];
    for (const auto& rule : *rules) chains[rule.chain] += rule.expressions;
    for (const auto& chain : **all_)
      if (chain.drops_by_default && chain.table == table) chains[chain.name] += "policy drop";
    return &chains;
  }

  std::optional<result<std::vector<host_net::firewall_chain>>> all_;
  std::map<host_net::table_name, string_map> tables_;
};

/// Returns whether the records say that the instance runs with a NIC filter or a NAT proxy.
bool is_recorded_with_rules(const acting_member& me, const std::string& data_dir,
                            const row_key& key) {
  const auto row = me.view->row<instance>(key.project, key.id);
  if (!row || row->status == instance_status::stopped) return false;
  const auto c = instances::container_of(*me.view, *row, data_dir);
  return std::ranges::any_of(c.nics, [](const auto& n) { return !n.filter.empty(); }) ||
         std::ranges::any_of(c.proxies, &instances::proxy::is_nat);
}

/// @param report is called for each instance whose rules are stored in a pool that hangs
std::vector<instance_with_rules> instances_with_rules(
    const acting_member& me, const std::string& data_dir,
    const std::function<void(const row_key&, const failure&)>& report) {
  std::vector<instance_with_rules> all;
  const auto hanging = storage::hanging_pools(data_dir);
  for (const auto& key : me.view->referrers(by_id(table::member, me.self), table::instance)) {
    if (const auto pool = instances::pool_of(data_dir, key.id); hanging.contains(pool)) {
      if (is_recorded_with_rules(me, data_dir, key))
        report(key,
               fail(errc::timed_out, "its storage pool \"" + pool +
                                         "\" does not answer: check its disks and the kernel log"));
      continue;
    }
    auto directory = instances::container_directory(data_dir, key.id);
    if (!instances::load_run_mark(directory)) continue;
    auto rules = stored_rules::read(directory);
    if (!rules.empty()) all.push_back({key, std::move(directory), std::move(rules)});
  }
  return all;
}

/// Derives a device's rules from the cluster state, because earlier releases stored only the fact
/// that a device has rules. Returns nothing if the device no longer has rules; the instance's
/// worker then removes the stored file.
std::optional<result<device_rules>> rules_from_records(const acting_member& me,
                                                       const std::string& data_dir,
                                                       const instance_with_rules& one,
                                                       const device_rules& old) {
  const auto row = me.view->row<instance>(one.key.project, one.key.id);
  const auto run = instances::load_run_mark(one.directory);
  if (!row || !run) return std::nullopt;
  auto c = instances::container_of(*me.view, *row, data_dir);
  if (const auto present = c.is_machine() ? std::nullopt : instances::devices_of(c, run->init.pid))
    instances::name_nics(c.nics, present->nics);
  for (const auto& n : c.nics)
    if (old.of == device_rules::kind::filter && n.device == old.device && !n.filter.empty())
      return instances::filter_of(c, n);
  for (const auto& p : c.proxies)
    if (old.of == device_rules::kind::forward && p.device == old.device && p.is_nat)
      return instances::forward_of(c, p);
  return std::nullopt;
}

/// Locks the instance's stored rules and reads them again, because a helper process may have
/// changed the rules since they were read without the lock.
result<stored_rules> lock_and_read(const acting_member& me, const std::string& data_dir,
                                   instance_with_rules& one) {
  one.rules.clear();
  auto locked = stored_rules::lock(one.directory);
  MUSTER_TRY(locked);
  for (auto& rules : stored_rules::read(one.directory)) {
    if (rules.commands.empty()) {
      const auto derived = rules_from_records(me, data_dir, one, rules);
      if (!derived) continue;
      if (auto applied = *derived ? locked->apply(**derived) : derived->error(); !applied)
        return applied.error();
      rules = **derived;
    }
    one.rules.push_back(std::move(rules));
  }
  return locked;
}

status load_instance_rules(std::span<const instance_with_rules> all) {
  std::string commands;
  for (const auto& one : all)
    for (const auto& rules : one.rules) commands += rules.commands;
  MUSTER_TRY(commands.empty() ? ok() : host_net::load_ruleset({}, commands));
  for (const auto& one : all)
    for (const auto& rules : one.rules) MUSTER_TRY(instances::delete_misdirected_flows(rules));
  return ok();
}

/// Loads the rules in one transaction. If that fails, each instance gets a transaction of its own.
std::map<row_key, failure> restore_instance_rules(const acting_member& me,
                                                  const std::string& data_dir,
                                                  std::span<instance_with_rules> all) {
  std::map<row_key, failure> failures;
  std::vector<stored_rules> locks;
  for (auto& one : all)
    if (auto locked = lock_and_read(me, data_dir, one))
      locks.push_back(*std::move(locked));
    else if (one.rules.clear(); locked.error().code != errc::not_found)
      failures.emplace(one.key, locked.error());
  if (load_instance_rules(all)) return failures;
  for (const auto& one : all)
    if (const auto loaded = load_instance_rules({&one, 1}); !loaded)
      failures.emplace(one.key, loaded.error());
  return failures;
}

}  // namespace

std::map<row_key, std::string> instance_rules::reconcile(const acting_member& me) {
  const auto now = std::chrono::steady_clock::now();
  const auto generation = host_net::ruleset_generation({});
  if (generation && generation_ == *generation && (errors_.empty() || now < retry_at_))
    return errors_;
  generation_ = generation ? std::optional(*generation) : std::nullopt;
  retry_at_ = now + instance_retry_interval;
  errors_.clear();
  const auto report = [&](const row_key& key, const failure& why) {
    const auto row = me.view->row<instance>(key.project, key.id);
    errors_[key] = "Failed to restore the NIC filters and proxy rules of the instance \"" +
                   (row ? row->name : "") + "\": " + why.detail +
                   (why.code == errc::timed_out ? "" : ". Restart the instance if this persists");
  };

  auto known = std::exchange(digests_, {});
  std::vector<instance_with_rules> stale;
  kernel_chains before;
  for (auto& one : instances_with_rules(me, data_dir_, report)) {
    const auto digest = before.digest_for(one);
    if (digest && !digest->empty() && *digest == known[one.key])
      digests_[one.key] = *digest;
    else
      stale.push_back(std::move(one));
  }
  for (std::size_t at = 0; at < stale.size(); at += instances_per_transaction) {
    const auto count = std::min(instances_per_transaction, stale.size() - at);
    for (const auto& [key, why] : restore_instance_rules(me, data_dir_, {&stale[at], count}))
      report(key, why);
  }
  kernel_chains after;
  for (const auto& one : stale) {
    if (errors_.contains(one.key)) continue;
    if (const auto digest = after.digest_for(one))
      digests_[one.key] = *digest;
    else
      report(one.key, digest.error());
  }
  return errors_;
}

}  // namespace muster::networks

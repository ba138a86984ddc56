#include "actors/networks/network_job.hpp"

#include "actors/host/limits/running.hpp"
#include "actors/host/net/links.hpp"
#include "actors/networks/model_builder.hpp"
#include "actors/state/log_rules.hpp"
#include "actors/state/spreads/warnings.hpp"
#include "schemas/basic/fault_point.hpp"
#include "schemas/basic/quotes.hpp"
#include "schemas/network_kinds.hpp"
#include "schemas/network_local_names.hpp"
#include "schemas/problems/warning_types.hpp"
#include "schemas/spread.hpp"
#include "schemas/tunnel_keys.hpp"
#include "storage/data_layout.hpp"

#include <algorithm>

namespace muster::networks {

namespace {

using steady_time = std::chrono::steady_clock::time_point;
constexpr auto absence_tolerated = std::chrono::minutes(1);
constexpr auto repair_reported_every = std::chrono::minutes(1);

/// Returns the network as this member stored it locally, with the member-specific configuration
/// keys merged into the network's configuration.
network with_own_keys(const keeper::made& built) {
  auto row = std::get<network>(built.row);
  for (const auto& [id, own] : row.across.parts)
    for (const auto& [key, value] : own.config) row.config[key] = value;
  return row;
}

class network_job final : public job {
public:
  network_job(const network_context& context, const row_key& key) : context_(context), key_(key) {}

  job_result run(const job_request& request) override {
    const auto me = access().acting();
    has_new_records_ = has_new_records_ || request.has_new_records;
    auto built = context_.built.find(key_);
    if (!me) return access().is_removed() ? remove_after_leaving(built) : job_result{};
    const auto row = me->view->row<network>(key_.project, key_.id);
    const job_result nothing_to_do{.has_run = true, .is_reported = true};
    if (built && (built->cluster != me->cluster || !row)) {
      if (!request.is_confirmed || !may_remove(*me, *built)) return nothing_to_do;
      const auto removed = remove(*built);
      if (request.may_write) report_leftovers(*me, removed);
      if (!removed || !row)
        return {.has_run = true,
                .has_failed = !removed,
                .is_reported = true,
                .is_finished = removed.ok()};
      built.reset();  // the new cluster has a network with the same id
    }
    absent_since_.reset();
    if (!row) {
      const bool is_done = request.may_write && report_leftovers(*me, ok());
      return {.has_run = true, .is_reported = true, .is_finished = is_done};
    }
    if (row->across.is_pending || row->across.version == 0) return nothing_to_do;
    if (context_.built.has_name_conflict(*row)) return {.has_run = true, .is_blocked = true};
    const auto reconciler = reconciler_for(row->type);
    if (!request.is_confirmed && (!built || !reconciler || !(*reconciler)->exists(*row)))
      return nothing_to_do;
    return reconcile(*me, *row, built, request.may_write);
  }

private:
  [[nodiscard]] const member_access& access() const { return context_.access; }

  /// Returns the reconciler for the network's type, and creates it on first use.
  /// @errors errc::refused: a newer release has created the network, so its type is unknown
  result<network_reconciler*> reconciler_for(const std::string& type) {
    const auto* driver = keeper::find_driver(context_.drivers, type);
    if (!driver)
      return fail(errc::refused, "this version of the server does not support the network type " +
                                     in_quotes(type));
    if (!reconciler_) reconciler_ = driver->create(access().data_dir, context_.encryption);
    return reconciler_.get();
  }

  /// Returns whether a network that was built on this member may be torn down. A network that is
  /// merely missing from the local cluster state is kept for a while, because that state may be
  /// stale.
  bool may_remove(const acting_member& me, const keeper::made& built) {
    if (built.cluster != me.cluster) return true;
    for (const auto& left : me.view->all<leftover>())
      if (left.on == me.self && left.of == key_) return true;
    const auto now = std::chrono::steady_clock::now();
    if (!absent_since_) absent_since_ = now;
    const bool is_name_reused =
        me.view->find(table::network, key_.project, name_of(built.row)).has_value();
    return (is_name_reused || now - *absent_since_ >= absence_tolerated) && access().readable() &&
           is_still_absent();
  }

  [[nodiscard]] bool is_still_absent() const {
    const auto me = access().acting();
    return me && !me->view->get(key_);
  }

  status remove(const keeper::made& built) {
    const auto row = with_own_keys(built);
    const auto reconciler = reconciler_for(row.type);
    auto removed = reconciler ? (*reconciler)->remove(row) : ok();
    if (removed) removed = context_.built.forget(key_);
    if (!removed) {
      access().log("Failed to remove network " + in_quotes(row.name) + ": " +
                   removed.error().detail);
      return removed;
    }
    reconciler_.reset();
    model_.reset();
    return removed;
  }

  /// Tears down the network after this member was removed from the cluster. Bridges stay while
  /// instances run on the member.
  job_result remove_after_leaving(const std::optional<keeper::made>& built) {
    if (built && !kind_of_network(kind_of(built->row)).is_cluster_wide &&
        !instances::running_in(access().data_dir).empty())
      return {};
    const bool is_removed = !built || remove(*built);
    return {.has_failed = !is_removed, .is_finished = is_removed};
  }

  bool write(command_body command) const {
    const auto written = access().write(std::move(command));
    if (!written)
      access().log("Failed to report the status of a network: " + written.error().detail);
    return written.ok();
  }

  /// Reports the result of tearing down a deleted network to the cluster. Returns whether the
  /// cluster state has the report.
  bool report_leftovers(const acting_member& me, const status& removed) const {
    const auto why = removed ? std::string{} : removed.error().detail;
    bool is_reported = true;
    for (const auto& left : me.view->all<leftover>())
      if (left.on == me.self && left.of == key_ && (removed || left.reason != why))
        is_reported = write(report_part{key_of(left),
                                        me.self,
                                        0,
                                        removed ? part_state::created : part_state::errored,
                                        why,
                                        {}}) &&
                      is_reported;
    return is_reported;
  }

  /// Records in a local file that this member has built the given version of the network.
  /// @param version 0 means that the network is about to be built, and has to be torn down later
  /// even if the build fails
  status store(const acting_member& me, network row, std::uint64_t version,
               const string_map& chosen) const {
    auto own = row.across.parts[me.self].config;
    for (const auto& [key, value] : chosen) own[key] = value;
    row.across.version = version;
    row.across.parts = {{me.self, {own, part_state::created, {}, version}}};
    return context_.built.store({me.cluster, row});
  }

  /// Returns the interfaces that are isolated now, would no longer be isolated with the
  /// configuration `next`, and are still attached to the network. An interface that cannot be read
  /// counts as attached.
  [[nodiscard]] std::set<std::string> still_plugged(const network_model& next) const {
    std::set<std::string> plugged;
    if (!model_) return plugged;
    const host_net::netns where(router_);
    for (const auto& name : model_->isolated_interfaces) {
      if (next.isolated_interfaces.contains(name)) continue;
      const auto link = host_net::link_named(where, name);
      if (link && !*link) continue;
      if (link && router_.empty()) {
        const auto bridge = host_net::link_named(where, next.row.name);
        if (bridge && (!*bridge || (*bridge)->index != (*link)->master)) continue;
      }
      plugged.insert(name);
    }
    return plugged;
  }

  /// Rebuilds the network's model and its health checks if they may be outdated. Returns whether
  /// the model was rebuilt.
  bool update_model(const acting_member& me, const network& row) {
    // The NICs of a peer in another project change without a notification to this job.
    if (model_ && !model_->peers.empty() && model_->applied != me.view->applied())
      has_new_records_ = true;
    if (model_ && !has_new_records_ && !model_->has_removed_nics && model_->row == row)
      return false;
    has_new_records_ = false;
    const bool is_overlay = kind_of_network(row.type).is_cluster_wide;
    router_ = is_overlay ? instances::router_of(access().data_dir, local_network_name(row)) : "";
    checks_ = checks_of(*me.view, row);
    const auto offline = context_.health.offline_backends(router_, checks_);
    auto model = build_model(*me.view, row, me.self, offline);
    if (const auto plugged = still_plugged(model); !plugged.empty())
      model = build_model(*me.view, row, me.self, offline, plugged);
    model_ = std::move(model);
    // Check IPv6 backends only if they run on this member. All routers have the same IPv6 address,
    // so the replies of a remote backend would end at that backend's member.
    std::set<std::string> local;
    for (const auto& port : model_->ports)
      for (const auto& address : port.addresses)
        if (port.owner == me.self && !checks_.empty()) local.insert(address.text());
    std::erase_if(checks_, [&](const backend_check& check) {
      return !net::parse_address4(check.address) && !local.contains(check.address);
    });
    return true;
  }

  network_outcome apply(const acting_member& me, const network& row,
                        const std::optional<keeper::made>& built) {
    const auto reconciler = reconciler_for(row.type);
    if (!reconciler) return {reconciler.error()};
    if (auto stored = built ? ok() : store(me, row, 0, {}); !stored) return {stored};
    const auto previous = built ? std::optional(with_own_keys(*built)) : std::nullopt;
    const bool was_built = previous && previous->across.version != 0;
    const bool is_model_new = update_model(me, row);
    auto outcome =
        (*reconciler)
            ->reconcile({*model_, me.cluster, is_model_new, was_built ? &*previous : nullptr});
    fault_point("keeper.after_make");
    if (outcome.built && (!was_built || previous->across.version != row.across.version))
      outcome.built = store(me, row, row.across.version, outcome.member_config);
    return outcome;
  }

  job_result reconcile(const acting_member& me, const network& row,
                       const std::optional<keeper::made>& built, bool may_write) {
    const auto outcome = apply(me, row, built);
    const bool is_repair = working_version_ == row.across.version && !outcome.missing.empty();
    working_version_ = outcome.built ? row.across.version : 0;
    if (is_repair && outcome.built) report_repair(me, row, outcome.missing, may_write);
    warning_set found{{{warning_type::network_rules_missing, key_},
                       outcome.rules_status ? "" : outcome.rules_status.error().detail},
                      {{warning_type::network_traffic_dropped, key_}, outcome.blocked_by_firewall}};
    for (const auto& problem : model_ ? model_->problems : std::vector<std::string>{}) {
      auto& message = found[{warning_type::network_value_invalid, key_}];
      message += (message.empty() ? "" : " ") + problem;
    }
    const auto is_own = [&](const warning& stored) {
      return stored.about == key_ && (stored.type == warning_type::network_rules_missing ||
                                      stored.type == warning_type::network_traffic_dropped ||
                                      stored.type == warning_type::network_value_invalid);
    };
    const bool is_reported = warnings_.report(access(), me, may_write, is_own, found) &&
                             report_status(me, row, outcome, may_write);
    return {.has_run = true,
            .has_failed = !outcome.built || !outcome.rules_status,
            .is_reported = is_reported,
            .has_new_links = outcome.built && !outcome.missing.empty(),
            .router = router_,
            .checks = checks_};
  }

  void report_repair(const acting_member& me, const network& row, const std::string& missing,
                     bool may_write) {
    access().log("network " + row.name + ": " + missing + "; it was restored");
    const auto now = std::chrono::steady_clock::now();
    if (!may_write || (repair_reported_at_ && now - *repair_reported_at_ < repair_reported_every))
      return;
    repair_reported_at_ = now;
    if (write(raise_warning{warning_type::network_repaired, me.self, key_,
                            missing + "; it was restored", severity::low}))
      write(settle_warning{warning_type::network_repaired, me.self, key_});
  }

  /// Reports this member's status of the network if the status has changed. Returns whether the
  /// cluster state has the current status.
  bool report_status(const acting_member& me, const network& row, const network_outcome& outcome,
                     bool may_write) {
    const auto why = outcome.built
                         ? std::string{}
                         : outcome.built.error().detail.substr(0, log_rules::reason_bytes_max);
    if (!why.empty() && why != logged_failure_)
      access().log("Failed to build network " + in_quotes(row.name) + ": " + why);
    logged_failure_ = why;
    const auto status = outcome.built ? part_state::created : part_state::errored;
    const auto own = row.across.parts.find(me.self);
    // The WireGuard public key is compared too, because a member that was restored from a backup
    // has a different key than the cluster state lists.
    const auto key = value_in(outcome.member_config, public_tunnel_key);
    if (!is_due(row.across, me.self) && own != row.across.parts.end() &&
        own->second.state == status && own->second.reason == why &&
        (key.empty() || key == value_in(own->second.config, public_tunnel_key)))
      return true;
    return may_write && write(report_part{key_, me.self, row.across.version, status, why,
                                          outcome.member_config});
  }

  network_context context_;
  row_key key_;
  std::unique_ptr<network_reconciler> reconciler_;
  std::optional<network_model> model_;
  bool has_new_records_ = true;
  std::string router_;
  std::vector<backend_check> checks_;
  std::uint64_t working_version_ = 0;  ///< version of the network's record that the last run built
  warning_reporter warnings_;
  std::string logged_failure_;
  std::optional<steady_time> absent_since_;
  std::optional<steady_time> repair_reported_at_;
};

}  // namespace

std::vector<row_key> built_networks::keys() const {
  const std::lock_guard guard(lock_);
  std::vector<row_key> all;
  for (const auto& [key, built] : files_.all()) all.push_back(key);
  return all;
}

std::optional<keeper::made> built_networks::find(const row_key& key) const {
  const std::lock_guard guard(lock_);
  const auto at = files_.all().find(key);
  return at == files_.all().end() ? std::nullopt : std::optional(at->second);
}

bool built_networks::has_name_conflict(const network& row) const {
  const std::lock_guard guard(lock_);
  return std::any_of(files_.all().begin(), files_.all().end(), [&](const auto& other) {
    return other.first.id != row.head.id && other.first.project == row.head.project &&
           name_of(other.second.row) == row.name;
  });
}

status built_networks::store(const keeper::made& built) {
  const std::lock_guard guard(lock_);
  return files_.keep(built);
}

status built_networks::forget(const row_key& key) {
  const std::lock_guard guard(lock_);
  return files_.forget(key);
}

std::unique_ptr<job> make_network_job(const network_context& context, const row_key& key) {
  return std::make_unique<network_job>(context, key);
}

}  // namespace muster::networks

#include "actors/workflows/failover/protection_monitor.hpp"

#include "actors/state/commands/protection.hpp"
#include "actors/state/spreads/warning_scope.hpp"
#include "actors/workflows/failover/assessment.hpp"
#include "actors/workflows/failover/replica_placement.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/features.hpp"
#include "schemas/problems/warning_types.hpp"

namespace muster::failover {

namespace {

using namespace std::chrono_literals;
using workflows::clock;
using workflows::context;
constexpr std::chrono::milliseconds placement_interval = 2s;
/// The least time between two checks of whether instances can fail over. In effect, the check runs
/// with every second pass of replica placement.
constexpr auto verdict_interval = 3s;
/// How long an instance may be unprotected before a warning is raised. A launch, a move or a
/// restore interrupts the protection until the next sync, which needs no warning.
constexpr auto warning_delay = 15s;

class protection_monitor {
public:
  explicit protection_monitor(const context& ctx) : ctx_(ctx) {}

  void reconcile() {
    if (!workflows::is_leader_with_quorum(ctx_)) {
      unprotected_since_.clear();
      idle_at_ = {};
      return;
    }
    const auto s = ctx_.server().local_view();
    if (s->applied() == idle_at_) return;
    const auto all = instances_with_protection(*s);
    place_replicas_of(ctx_, *s, all, known_);
    if (clock::now() < next_verdicts_) return;
    next_verdicts_ = clock::now() + verdict_interval;
    const auto judged = assess_each_member(ctx_, *s, all, &known_);
    if (!judged)
      return ctx_.log("warning",
                      "Failed to check which instances can fail over: " + judged.error().detail);
    auto wanted = warnings_for(*judged);
    keep_failed_failovers(*s, *judged, wanted);
    add_voter_warning(*s, wanted);
    if (update_warnings(*s, std::move(wanted)) && all.empty()) idle_at_ = s->applied();
  }

private:
  using warnings = std::map<row_key, raise_warning>;

  warnings warnings_for(const std::vector<assessed>& judged) {
    warnings wanted;
    std::map<row_key, clock::time_point> since;
    for (const auto& [row, outcome, start] : judged) {
      if (!outcome.is_protected || outcome.is_possible()) continue;
      const auto key = key_of(row);
      const auto known = unprotected_since_.find(key);
      since[key] = known == unprotected_since_.end() ? clock::now() : known->second;
      wanted[key] = {warning_type::failover_impossible, {}, key, outcome.reason, severity::high,
                     !outcome.is_misconfigured};
    }
    unprotected_since_ = std::move(since);
    return wanted;
  }

  /// Adds the open warnings about failed failovers to `wanted`. Such a warning stays open while the
  /// instance is on its lost member, whatever the verdict says.
  void keep_failed_failovers(const state_view& s, const std::vector<assessed>& judged,
                             warnings& wanted) const {
    for (const auto& [row, outcome, start] : judged) {
      if (!outcome.is_protected || known_.online.contains(row.owner)) continue;
      for (const auto& w : s.referring<warning>(by_subject(key_of(row))))
        if (w.type == warning_type::failover_impossible && w.status != warning_status::resolved)
          wanted.try_emplace(
              w.about,
              raise_warning{w.type, {}, w.about, w.message, severity::high, w.needs_operator});
    }
  }

  void add_voter_warning(const state_view& s, warnings& wanted) const {
    constexpr std::size_t voters_needed = 3;
    const auto config = s.only<server_config>().value_or(server_config{}).config;
    if (units::number(value_in(config, "cluster.healing_threshold")).value_or(0) == 0 ||
        known_.voters.size() >= voters_needed)
      return;
    wanted[{}] = {
        warning_type::too_few_voters,
        {},
        {},
        "cluster.healing_threshold is set, but the cluster has fewer than three voters. If "
        "a voter fails, no instance fails over, and the other members stop their "
        "protected instances. Add members, or unset the key",
        severity::moderate};
  }

  /// Raises and resolves warnings until the open warnings match `wanted`. Returns whether all
  /// changes were committed; the next pass retries the rest.
  bool update_warnings(const state_view& s, warnings wanted) {
    std::vector<command_body> changes;
    for (const auto& w : s.all<warning>()) {
      if (w.type == warning_type::protection_lost && w.status != warning_status::resolved &&
          state::has_regained_protection(s, w))
        changes.emplace_back(settle_warning{w.type, w.location, w.about});
      if (w.status == warning_status::resolved ||
          (w.type != warning_type::failover_impossible && w.type != warning_type::too_few_voters))
        continue;
      const auto still = wanted.extract(w.about);
      if (!still)
        changes.emplace_back(settle_warning{w.type, w.location, w.about});
      else if (!still.mapped().message.starts_with(w.message) ||  // it may be truncated
               (still.mapped().needs_operator != w.needs_operator &&
                supports(s, feature::problem_records)))
        changes.emplace_back(still.mapped());
    }
    for (auto& [key, fresh] : wanted)
      if (!key.id || clock::now() - unprotected_since_.at(key) >= warning_delay)
        changes.emplace_back(std::move(fresh));
    const auto by = workflows::internal_caller("failover");
    return std::ranges::all_of(changes, [&](const command_body& change) {
      const auto done = ctx_.submit(by, change);
      return done || done.error().code == errc::not_found;  // the instance was deleted meanwhile
    });
  }

  const context& ctx_;
  facts known_;
  log_index idle_at_;  ///< the applied log index at which the last pass found nothing to do
  clock::time_point next_verdicts_;
  std::map<row_key, clock::time_point> unprotected_since_;
};

}  // namespace

workflows::periodic_settings make_protection_monitor(const context& ctx, raft::stop_member stop) {
  const auto look = [monitor = std::make_shared<protection_monitor>(ctx)] {
    monitor->reconcile();
    return placement_interval;
  };
  return {"protection", look, std::move(stop)};
}

}  // namespace muster::failover

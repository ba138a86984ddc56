#include "actors/workflows/members/failover_targets.hpp"

#include "actors/state/spreads/pool_fencing.hpp"
#include "actors/state/spreads/warnings.hpp"
#include "actors/workflows/instances/moves.hpp"
#include "schemas/problems/warning_types.hpp"
#include "schemas/projects.hpp"
#include "schemas/shared_pools.hpp"

#include <span>

namespace muster::failover {

namespace {

result<planned_start> choose_start(const state_view& s, const assessed& one, start_planner& planner,
                                   prepared_targets* prepared) {
  const auto& i = one.row;
  const auto earlier =
      prepared != nullptr ? prepared->by_version.erase({i.uuid, i.head.modified}) : std::nullopt;
  if (!needs_placement(s, one)) return planner.choose_replica(i, one.outcome, earlier);
  if (one.outcome.is_last_resort) return planner.choose_last_resort(i, one.outcome.target);
  const auto obstacle = [&](const member& m) {
    if (!is_recreated(s, i)) {
      const auto why = state::storage_fence_obstacle(s, i, m.id());
      return why.empty() ? shared_target_obstacle(s, i, m) : why;
    }
    const auto may = workflows::check_move(s, i, m);
    return may ? std::string{} : may.error().detail;
  };
  return planner.choose(i, obstacle, earlier);
}

/// Chooses the start of each possible failover. Returns the first instance that has got no target
/// after the scriptlet has set the target of an earlier instance.
const assessed* choose_starts(const state_view& s, std::span<assessed> all, start_planner& planner,
                              prepared_targets* prepared) {
  for (auto& one : all) {
    if (!one.outcome.is_possible()) continue;
    one.start = choose_start(s, one, planner, prepared);
    if (!one.start && planner.has_followed_scriptlet()) return &one;
  }
  return nullptr;
}

void choose_targets(const workflows::context& ctx, const state_view& s, std::span<assessed> all,
                    const facts& known, failover_budget& budget, stage at) {
  start_planner planner(ctx, s, known, &budget);
  auto& prepared = ctx.failover_targets();
  if (const auto* displaced =
          choose_starts(s, all, planner, at == stage::failover ? &prepared : nullptr)) {
    start_planner without_scriptlet(ctx, s, known, &budget);
    without_scriptlet.ignore_scriptlet("the scriptlet's choices leave no target for " +
                                       displaced->row.name);
    choose_starts(s, all, without_scriptlet, nullptr);
  }
  for (auto& [row, outcome, start] : all) {
    if (!outcome.is_possible() || !start) continue;
    if (outcome.recreates || has_shared_root(s, row))
      outcome.target = start->target.id();
    else
      prefer_replica(s, row, start->target.id(), outcome);
    if (at == stage::preparation && start->scriptlet_error.empty())
      prepared.by_version.put({row.uuid, row.head.modified}, *start);
  }
}

}  // namespace

bool needs_placement(const state_view& s, const assessed& one) {
  return one.outcome.recreates || has_shared_root(s, one.row);
}

result<std::vector<assessed>> plan_failover(const workflows::context& ctx, const state_view& s,
                                            const std::vector<instance>& all, const outage& assumed,
                                            stage at) {
  facts known;
  auto judged = assess(ctx, s, all, assumed, &known);
  // Without a scriptlet, the verdicts already predict the scheduler's choices.
  if (!judged || (at == stage::prediction && workflows::placement_scriptlet(s).empty()))
    return judged;
  for (const auto id : assumed.lost) known.online.erase(id);
  failover_budget budget;
  if (at == stage::prediction) budget.purpose = workflows::scriptlet_purpose::prediction;
  choose_targets(ctx, s, *judged, known, budget, at);
  return judged;
}

result<std::vector<assessed>> predict_each_member(const workflows::context& ctx,
                                                  const state_view& s,
                                                  const std::vector<instance>& all) {
  facts known;
  auto judged = assess_each_member(ctx, s, all, &known);
  if (!judged || workflows::placement_scriptlet(s).empty()) return judged;
  failover_budget budget{workflows::scriptlet_purpose::prediction};
  // The instances of one member are adjacent.
  for (auto first = judged->begin(); first != judged->end();) {
    const auto last = std::find_if(first, judged->end(), [&](const assessed& one) {
      return one.row.owner != first->row.owner;
    });
    choose_targets(ctx, s, {&*first, static_cast<std::size_t>(last - first)}, known, budget,
                   stage::prediction);
    first = last;
  }
  return judged;
}

void report_scriptlet_errors(const workflows::context& ctx, const workflows::caller& by,
                             const state_view& s, const std::vector<assessed>& all) {
  const auto has_error = [](const assessed& one) {
    return one.start && !one.start->scriptlet_error.empty();
  };
  const auto first = std::ranges::find_if(all, has_error);
  if (first == all.end() && !state::is_raised(s, warning_type::scriptlet_failed, {}, {})) return;
  command_body change = settle_warning{warning_type::scriptlet_failed, {}, {}};
  if (first != all.end()) {
    const auto text = "The targets of " + std::to_string(std::ranges::count_if(all, has_error)) +
                      " instance(s) were chosen without instances.placement.scriptlet. Check the "
                      "scriptlet with `muster scriptlet try FILE --all`, and then delete this "
                      "warning. The error for " +
                      project_name(s, first->row.head.project) + "/" + first->row.name +
                      " was: " + first->start->scriptlet_error;
    ctx.log("warning", text);
    change = raise_warning{warning_type::scriptlet_failed, {}, {}, text, severity::moderate};
  }
  if (const auto done = ctx.submit(by, std::move(change)); !done)
    ctx.log("warning",
            "Failed to update the warning about the placement scriptlet: " + done.error().detail);
}

}  // namespace muster::failover

#include "actors/drills/drills.hpp"

#include "actors/drills/local_drill.hpp"
#include "actors/state/healing_conditions.hpp"
#include "actors/workflows/members/failover_targets.hpp"
#include "schemas/drill_keys.hpp"
#include "schemas/intent.hpp"
#include "schemas/replica_damage.hpp"
#include "schemas/replica_policy.hpp"
#include "schemas/shared_pools.hpp"
#include "schemas/vault_plan.hpp"
#include "storage/threads/tasks.hpp"

namespace muster::drills {

namespace {

/// Returns the member that runs the drill, and adds the verdict's findings to the request.
/// @errors errc::busy skips the drill
result<member> choose_member(const workflows::context& ctx, const instance& i,
                             calls::run_drill& request) {
  const auto s = ctx.server().local_view();
  const auto online = ctx.online();
  const auto judged = failover::plan_failover(ctx, *s, {i}, {}, failover::stage::prediction);
  if (!judged) return fail(errc::busy, judged.error().detail);
  const auto& verdict = judged->front().outcome;
  auto on = verdict.target;
  if (request.vault) {
    if (!on) on = i.owner;
  } else if (has_shared_root(*s, i) && !verdict.recreates) {
    return fail(errc::busy,
                "an instance on shared storage has no replica: drill its backup with --vault");
  } else if (!online.contains(i.owner)) {
    return fail(errc::busy, "the instance's member is offline");
  } else if (!on && (verdict.recreates || verdict.replicas.empty())) {
    const bool is_obstructed =
        verdict.is_protected && (verdict.recreates || !replica_policy_of(*s, i).obstacle.empty());
    return fail(is_obstructed ? errc::refused : errc::busy,
                "the instance cannot fail over: " + verdict.reason);
  } else if (!on) {
    const auto& best = verdict.replicas.front();
    const bool was_complete = std::ranges::count(i.seeded, best.on) != 0;
    if (best.data != failover::replica_freshness::current && !was_complete)
      return fail(errc::busy, "no replica is usable yet: " + best.problem());
    on = best.on;
    // For a replica that has lost its manifest, the copy reports a more exact error.
    if (best.data != failover::replica_freshness::none) request.obstacle = best.problem();
    // A drill finds out whether a damaged replica has been repaired.
    const bool has_other_cause = best.problem().empty() && !has_damaged_replica(*s, i, on);
    if (has_other_cause && verdict.is_protected && !fence::is_failover_suspended(*s))
      return fail(errc::refused, "the instance cannot fail over: " + verdict.reason);
    if (has_other_cause)
      request.remarks.push_back("no automatic failover, because " + verdict.reason);
  }
  auto m = s->row<member>({}, {on.value}).value_or(member{});
  if (!online.contains(on)) return fail(errc::busy, m.name + " is offline");
  if (!may_receive(m)) return fail(errc::busy, m.name + " is evacuated");
  return m;
}

status run_on_member(const workflows::context& ctx, const rpc::caller& by, const member& on,
                     const calls::run_drill& request, const std::function<bool()>& is_cancelled) {
  const bool is_local = on.id() == ctx.server().self();
  auto ran = storage::start_task("drill on " + on.name, [&] {
    return is_local ? drill_here(ctx, by, request)
                    : ctx.peers().call(by, on, request, {drill_time_max + std::chrono::hours(1)});
  });
  while (!ran.wait_for(std::chrono::milliseconds(500))) {
    if (!is_cancelled()) continue;
    if (is_local)
      cancel_drill_of(by);
    else
      ignore_error(ctx.peers().call(by, on, calls::cancel_drill{}),
                   "the request is repeated until the drill has ended");
  }
  return ran.get();
}

std::string rounded_duration(std::uint64_t ms) {
  constexpr std::pair<std::uint64_t, const char*> units[]{
      {86'400'000, " days"}, {3'600'000, " hours"}, {60'000, " minutes"}};
  for (const auto& [length, name] : units)
    if (ms >= 2 * length) return std::to_string(ms / length) + name;
  return std::to_string(failover::loss_seconds(ms)) + " s";
}

}  // namespace

std::vector<instance> drilled_instances(const state_view& s, const std::optional<vault>& from) {
  std::vector<instance> all;
  if (!from) {
    all = failover::instances_with_protection(s);
    std::erase_if(all, [&](const instance& i) {
      return replica_policy_of(s, i).healing.empty() || intent_of(i) == power::stopped;
    });
  } else if (const auto plan = plan_of(*from)) {
    for (const auto& subject : subjects_of(s, *plan))
      if (subject.key.where == table::instance && note_in(s, *from, subject.name).saved_ms != 0)
        if (auto i = s.row<instance>(subject.key.project, subject.key.id);
            i && intent_of(*i) != power::stopped)
          all.push_back(*std::move(i));
  }
  return all;
}

result<drill_result> drill(const workflows::context& ctx, const rpc::caller& by, const row_key& of,
                           object_id vault_id, const std::string& check,
                           const std::function<bool()>& is_cancelled) {
  calls::run_drill request{{of.project, of.id}, vault_id, check};
  const auto i = replicas::find_instance(ctx, request.of);
  MUSTER_TRY(i);
  auto not_run = new_drill_result(of.id, vault_id);
  const auto on = choose_member(ctx, *i, request);
  const auto ran = on ? run_on_member(ctx, by, *on, request, is_cancelled) : on.error();
  if (!ran) {
    if (!on && on.error().code != errc::busy) not_run.outcome = drill_outcome::failed;
    not_run.reason = (on ? on->name + " did not finish the drill: " : "") + ran.error().detail;
    MUSTER_TRY(ctx.submit(by, store_progress{not_run}));
  }
  const auto now = ctx.server().read(node::freshness::strict);
  MUSTER_TRY(now);
  const auto stored = now->state->row<drill_result>(not_run.head.project, not_run.head.id);
  return stored ? result<drill_result>(*stored) : fail(errc::not_found, "Instance not found");
}

std::string summary_of(const drill_result& r, std::uint64_t now_ms) {
  const auto when =
      " " + rounded_duration(now_ms - std::min(now_ms, r.head.modified_ms)) + " ago: ";
  if (r.outcome != drill_outcome::passed) return label_of(r.outcome) + when + r.reason;
  return "rehearsed" + when + "up in " + rounded_duration(r.up_ms) + ", " +
         rounded_duration(r.behind_ms) + " behind";
}

}  // namespace muster::drills

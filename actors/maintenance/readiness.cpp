#include "actors/maintenance/readiness.hpp"

#include "actors/workflows/failover/assessment.hpp"
#include "actors/workflows/members/evacuation_planner.hpp"
#include "schemas/basic/quotes.hpp"
#include "schemas/projects.hpp"
#include "schemas/replica_policy.hpp"
#include "schemas/spread.hpp"
#include "schemas/witnesses.hpp"

namespace muster::maintenance {

namespace {

status check_quorum_without(const workflows::context& ctx, const state_view& s, member_id absent) {
  const auto voters = ctx.server().voters();
  if (!voters) return fail(errc::busy, voters.error().detail);
  const auto online = ctx.online();
  // A cluster with one voter has no redundancy to lose; an evacuated voter hands its vote over.
  const auto left = std::ranges::count_if(
      *voters, [&](member_id id) { return id != absent && online.contains(id); });
  if (voters->size() == 1 || static_cast<std::size_t>(left) > voters->size() / 2) return ok();
  std::string offline;
  for (const auto id : *voters)
    if (!online.contains(id))
      offline += (offline.empty() ? "; offline: " : ", ") +
                 s.row<member>({}, {id.value}).value_or(member{}).name;
  return fail(errc::busy, "the other voters would have no quorum" + offline);
}

std::string qualified_name(const state_view& s, const instance& i) {
  return project_name(s, i.head.project) + "/" + i.name;
}

}  // namespace

status check_can_spare(const workflows::context& ctx, const state_view& s, const member& me) {
  for (const auto& m : s.all<member>())
    if (m.state != member_state::created && m.state != member_state::evacuated)
      return fail(errc::busy, m.name + " is being evacuated, or is returning to service");
  MUSTER_TRY(check_quorum_without(ctx, s, me.id()));
  if (me.state != member_state::created || hosting_members(s).size() == 1) return ok();
  const auto plan = workflows::plan_for_member(ctx, s, me, "");
  if (!plan) return fail(errc::busy, plan.error().detail);
  for (const auto& step : plan->steps)
    if (step.must_move && !step.target)
      return fail(errc::busy,
                  qualified_name(s, *s.row<instance>(step.instance.project, step.instance.id)) +
                      " cannot move: " + step.reason +
                      ". To stop it instead, set cluster.evacuate=stop");
  return ok();
}

status check_healthy(const workflows::context& ctx, const state_view& s, const member& me) {
  if (s.row<member_standing>({}, me.head.id).value_or(member_standing{}).is_offline ||
      owes(s, me.id()) || !ctx.reconcile_local_networks())
    return fail(errc::busy, "the member is catching up");
  auto healthy = ok();
  each_spread(*ctx.server().local_view(), [&](const object& row) {
    const auto& parts = spread_of(row)->parts;
    if (const auto own = parts.find(me.id());
        own != parts.end() && own->second.state == part_state::errored)
      healthy = fail(errc::busy,
                     (table_of(row) == table::network ? "the network " : "the storage pool ") +
                         in_quotes(name_of(row)) + " is unavailable: " + own->second.reason);
    return healthy.ok();
  });
  return healthy;
}

result<std::vector<object_id>> freshly_replicated(const workflows::context& ctx,
                                                  const state_view& s) {
  constexpr std::uint64_t sync_time_ms = 30'000;
  const auto judged = failover::assess_each_member(ctx, s, failover::instances_with_protection(s));
  if (!judged) return fail(errc::busy, judged.error().detail);
  std::vector<object_id> fresh;
  for (const auto& [row, verdict, start] : *judged) {
    const auto age_ms_max = replica_policy_of(s, row).interval_ms + sync_time_ms;
    if (std::ranges::any_of(verdict.replicas, [&](const auto& r) {
          return r.problem().empty() && r.data == failover::replica_freshness::current &&
                 r.loss_ms <= age_ms_max;
        }))
      fresh.push_back(row.head.id);
  }
  std::ranges::sort(fresh);
  return fresh;
}

status check_replicas_fresh(const workflows::context& ctx, const state_view& s,
                            const std::vector<object_id>& ids) {
  const auto fresh = freshly_replicated(ctx, s);
  MUSTER_TRY(fresh);
  for (const auto id : ids)
    for (const auto& i : s.referring<instance>(by_id(table::instance, id)))
      if (const auto policy = replica_policy_of(s, i);
          policy.count != 0 && policy.obstacle.empty() && !std::ranges::binary_search(*fresh, id))
        return fail(errc::busy,
                    qualified_name(s, i) + " has no fresh replica yet: see muster replica list");
  return ok();
}

}  // namespace muster::maintenance

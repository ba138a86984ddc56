#include "actors/workflows/failover/start_planner.hpp"

#include "actors/scheduler/wishes.hpp"
#include "actors/workflows/failover/gathering.hpp"
#include "actors/workflows/placement/placement.hpp"

namespace muster::failover {

result<start_planner> start_planner::gather(const workflows::context& ctx, const state_view& s,
                                            const std::vector<instance>& all,
                                            const std::set<member_id>& lost) {
  auto known = gather_facts(ctx, s, {.placed = all, .lost = lost});
  if (!known) return known.error();
  for (const auto id : lost) known->online.erase(id);
  return start_planner(ctx, s, *std::move(known));
}

result<planned_start> start_planner::choose(const instance& i, const obstacle_of_member& further,
                                            const std::optional<planned_start>& earlier) {
  const auto ranked = rank_targets(state_, i, known_, further);
  if (!ranked.chosen)
    return fail(errc::unavailable,
                "no member can take the instance (" + describe_ranking(ranked) + ")");
  for (const auto& one : ranked.verdicts)
    if (earlier && one.id == earlier->target.id() && one.rejected_by.empty()) {
      decided_[i.head.id] = one.id;
      reserve_start(state_, i, one.id, known_);
      return *earlier;
    }
  const scheduler::placement_wish request{i.head.project, i.name, scheduler::wish_of(state_, i)};
  const auto set = ctx_.choose_by_script(state_, {.what = i,
                                                  .wish = request,
                                                  .reason = "evacuation",
                                                  .ranked = &ranked,
                                                  .decided = &decided_});
  if (!set) return set.error();
  const auto target =
      state_.row<member>({}, {(*set ? *set : ranked.chosen).value}).value_or(member{});
  decided_[i.head.id] = target.id();
  reserve_start(state_, i, target.id(), known_);
  return planned_start{
      target, *set ? target.name + ": set by the placement scriptlet" : describe_ranking(ranked)};
}

}  // namespace muster::failover

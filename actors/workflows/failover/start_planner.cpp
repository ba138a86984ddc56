#include "actors/workflows/failover/start_planner.hpp"

#include "actors/scheduler/wishes.hpp"
#include "actors/workflows/failover/gathering.hpp"

namespace muster::failover {

namespace {

bool is_accepted(const scheduler::placement& ranked, member_id id) {
  return std::ranges::any_of(ranked.verdicts, [&](const scheduler::verdict& one) {
    return one.id == id && one.rejected_by.empty();
  });
}

}  // namespace

result<start_planner> start_planner::gather(const workflows::context& ctx, const state_view& s,
                                            const std::vector<instance>& all) {
  auto known = gather_facts(ctx, s, {.placed = all});
  MUSTER_TRY(known);
  return start_planner(ctx, s, *std::move(known), nullptr);
}

start_planner::start_planner(const workflows::context& ctx, const state_view& s, facts known,
                             failover_budget* budget)
    : ctx_(ctx),
      state_(s),
      known_(std::move(known)),
      budget_(budget),
      has_scriptlet_(!workflows::placement_scriptlet(s).empty()) {}

member start_planner::member_of(member_id id) const {
  return state_.row<member>({}, {id.value}).value_or(member{});
}

result<scheduler::placement> start_planner::rank(scheduler::planned_move move) {
  if (move.replicas.empty()) move.assigned = assigned_;
  if (!budget_) return ctx_.rank(std::move(move));
  if (auto& left = budget_->scheduler; left > left.zero()) {
    const auto began = workflows::clock::now();
    auto ranked = ctx_.rank(move, std::chrono::ceil<std::chrono::milliseconds>(left));
    left -= workflows::clock::now() - began;
    if (left <= left.zero() && budget_->purpose == workflows::scriptlet_purpose::failover)
      ctx_.log("warning",
               "The scheduler is busy, so the failover ranks the members for its remaining "
               "instances by the scheduler's last report");
    if (ranked) return ranked;
  }
  move.assigned.clear();  // `known_.fleet` includes the earlier assignments
  return scheduler::rank_move(known_.fleet, move);
}

result<member_id> start_planner::run_scriptlet(const instance& i,
                                               const scheduler::placement& ranked) {
  if (!has_scriptlet_) return member_id{};
  if (!ignored_because_.empty()) return fail(errc::refused, ignored_because_);
  const scheduler::placement_wish wish{i.head.project, i.name, {}};
  workflows::placement_request request{
      .what = i, .wish = wish, .reason = "evacuation", .ranked = &ranked, .decided = &decided_};
  if (!budget_) return ctx_.choose_by_script(state_, request);
  const auto candidates = std::ranges::count(ranked.verdicts, "", &scheduler::verdict::rejected_by);
  if (candidates == 1 && budget_->purpose == workflows::scriptlet_purpose::prediction)
    return member_id{};
  auto& left = budget_->scriptlet;
  if (left <= left.zero())
    return fail(errc::timed_out, "the scriptlet has used up its time for this failover");
  request.purpose = budget_->purpose;
  request.deadline = workflows::clock::now() + left;
  auto set = ctx_.choose_by_script(state_, request);
  left = request.deadline - workflows::clock::now();
  return set;
}

planned_start start_planner::assign(const instance& i, planned_start start) {
  const auto target = start.target.id();
  decided_[i.head.id] = target;
  assigned_.emplace_back(target, scheduler::load_of(i.head.project, expand(state_, i)));
  reserve_start(state_, i, target, known_);
  has_followed_scriptlet_ = has_followed_scriptlet_ || start.is_set_by_scriptlet;
  return start;
}

result<planned_start> start_planner::decide(const instance& i, const scheduler::placement& ranked,
                                            const std::string& usual_reason) {
  const auto set = run_scriptlet(i, ranked);
  if (!set && !budget_) return set.error();
  if (!set)
    return assign(i, {member_of(ranked.chosen), usual_reason + "; the placement scriptlet failed",
                      false, set.error().detail});
  if (!*set) return assign(i, {member_of(ranked.chosen), usual_reason});
  const auto target = member_of(*set);
  return assign(i, {target, target.name + ": set by the placement scriptlet", true});
}

result<planned_start> start_planner::choose(const instance& i, const obstacle_of_member& further,
                                            const std::optional<planned_start>& earlier) {
  auto all = rank(move_of(state_, i));
  MUSTER_TRY(all);
  const auto ranked = reject_obstructed(state_, i, known_, further, *std::move(all));
  if (!ranked.chosen)
    return fail(errc::unavailable,
                "no member can take the instance (" + describe_ranking(ranked) + ")");
  if (earlier && is_accepted(ranked, earlier->target.id())) return assign(i, *earlier);
  return decide(i, ranked, describe_ranking(ranked));
}

planned_start start_planner::choose_last_resort(const instance& i, member_id target) {
  auto on = member_of(target);
  auto reason = on.name + ": no other member could take the instance";
  return assign(i, {std::move(on), std::move(reason)});
}

result<planned_start> start_planner::choose_replica(const instance& i, const verdict& judged,
                                                    const std::optional<planned_start>& earlier) {
  const auto newest = member_of(judged.target);
  const auto usual_reason = newest.name + ": had its newest replica";
  auto move = replica_move_of(state_, i, judged);
  // Only an operator's request uses a replica that is unfit for an automatic failover.
  if (move.replicas.empty()) return assign(i, {newest, usual_reason});
  auto ranked = rank(std::move(move));
  MUSTER_TRY(ranked);
  // The verdict has assumed that the earlier instances start on the scheduler's choices.
  if (has_followed_scriptlet_)
    for (auto& one : ranked->verdicts)
      if (const auto all = start_obstacles(state_, i, member_of(one.id), known_);
          one.rejected_by.empty() && !is_last_resort(all))
        one.rejected_by = first_text(all);
  for (auto& one : ranked->verdicts) one.name = member_of(one.id).name;
  if (const auto& why = ranked->verdicts.front().rejected_by; !why.empty())
    return fail(errc::unavailable, newest.name + ": " + why);
  if (earlier && !earlier->is_set_by_scriptlet) return assign(i, {newest, usual_reason});
  if (earlier && is_accepted(*ranked, earlier->target.id())) return assign(i, *earlier);
  return decide(i, *ranked, usual_reason);
}

}  // namespace muster::failover

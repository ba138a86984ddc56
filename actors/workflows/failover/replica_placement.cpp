#include "actors/workflows/failover/replica_placement.hpp"

#include "actors/scheduler/wishes.hpp"
#include "actors/workflows/failover/gathering.hpp"
#include "actors/workflows/failover/start_obstacles.hpp"
#include "actors/workflows/failover/verdict.hpp"
#include "actors/workflows/placement/placement.hpp"
#include "schemas/attached_volumes.hpp"
#include "schemas/basic/wall_clock.hpp"
#include "schemas/features.hpp"
#include "schemas/intent.hpp"
#include "schemas/replica_policy.hpp"
#include "schemas/shared_pools.hpp"
#include "storage/instances/replicas_core.hpp"

#include <algorithm>

namespace muster::failover {

namespace {

using instances::current_replica_member;
using instances::replica_candidate;

class replica_placer {
public:
  replica_placer(const workflows::context& ctx, const state_view& s,
                 const std::vector<instance>& all, const facts& known)
      : ctx_(ctx), state_(s), known_(known), online_(ctx.online()) {
    for (const auto& i : all)
      for (const auto id : i.holders) ++replica_counts_[id];
  }

  void place(const instance& i) {
    // While the owner is offline, no new replica can be filled, and all existing replicas are
    // needed.
    if (!online_.contains(i.owner)) return;
    const auto request = replica_policy_of(state_, i);
    // An instance that can get no replicas keeps those that it has, unless its disks are shared.
    if (request.count != 0 && !request.obstacle.empty() && !has_shared_root(state_, i)) return;
    const auto wanted = request.obstacle.empty() ? request.count : 0;
    const auto next = keep_reachable(i, wanted, choose(i, wanted));
    if (next == i.holders) return;
    const auto done = ctx_.submit(workflows::internal_caller("replicas"),
                                  place_replicas{key_of(i), i.generation, next});
    if (done)
      for (const auto id : next)
        replica_counts_[id] += std::ranges::count(i.holders, id) == 0 ? 1U : 0U;
    else if (done.error().code != errc::changed && done.error().code != errc::not_found)
      ctx_.log("warning", "Failed to choose the replica members of instance " + i.name + ": " +
                              done.error().detail);
  }

private:
  /// Returns the proposed list `next` of members that hold replicas. Returns the current list
  /// instead if `next` would drop a complete replica while too few other replicas are usable. The
  /// members are asked at this moment, because a member that has just died still counts as online.
  std::vector<member_id> keep_reachable(const instance& i, std::size_t wanted,
                                        const std::vector<member_id>& next) {
    const auto is_in = [](const std::vector<member_id>& all, member_id id) {
      return std::ranges::count(all, id) != 0;
    };
    const auto is_dropped = [&](member_id id) {
      const auto m = state_.row<member>({}, {id.value});
      return is_in(i.seeded, id) && !is_in(next, id) && m && group_obstacle(state_, i, *m).empty();
    };
    if (wanted == 0 || std::ranges::none_of(i.holders, is_dropped)) return next;
    const auto reported = gather_facts(ctx_, state_, {.replicated = {i}});
    const bool may_drop = reported && has_enough_replicas(state_, i, *reported, next);
    return may_drop ? next : i.holders;
  }

  /// Chooses `wanted` replica members for the instance. Members that can start the instance come
  /// first. If there are too few, a member that cannot start the instance still keeps its data
  /// safe.
  std::vector<member_id> choose(const instance& i, std::size_t wanted) {
    std::vector<current_replica_member> now;
    std::size_t storing = 0;
    for (const auto id : i.holders) {
      const auto m = state_.row<member>({}, {id.value});
      // A member that the instance's project may not use gets no more replica updates. The member
      // keeps its replica until a replacement is complete.
      if (!m || !group_obstacle(state_, i, *m).empty()) continue;
      const bool stores = can_store(i, *m);
      storing += stores ? 1U : 0U;
      now.push_back({id, stores && !has_reported_obstacle(i, *m, known_),
                     origin_of(state_, i) == id, std::ranges::count(i.seeded, id) != 0});
    }
    if (instances::missing_replica_count(wanted, now) == 0)
      return instances::choose_replica_members(wanted, now, {});
    auto [able, unable] = find_candidates(i);
    storing += able.size();
    if (storing < wanted && !is_machine(i))
      able.insert(
          able.end(), unable.begin(),
          unable.begin() + static_cast<std::ptrdiff_t>(std::min(wanted - storing, unable.size())));
    return instances::choose_replica_members(wanted, now, std::move(able));
  }

  bool has_reported_obstacle(const instance& i, const member& m, const facts& reported) const {
    return reported.members.contains(m.id()) && !start_obstacles(state_, i, m, reported).empty();
  }

  bool has_volume_conflict(const instance& i, member_id on) const {
    const auto volumes = volumes_of(state_, i);
    return std::ranges::any_of(volumes, [&](const attached_volume& v) {
      return has_volume_with_same_name(state_, v.row, on);
    });
  }

  bool can_store(const instance& i, const member& m) {
    // How long a member may be offline before its replicas are replaced; a reboot is no reason to
    // copy everything.
    constexpr std::uint64_t away_ms_max = 300'000;
    const auto progress = state_.row<member_standing>({}, m.head.id).value_or(member_standing{});
    const bool is_present = online_.contains(m.id()) || !progress.is_offline ||
                            wall_ms() < progress.silent_since_ms + away_ms_max;
    return is_present && record_obstacles(state_, i, m).empty() &&
           !has_volume_conflict(i, m.id()) && !is_full(i, m.id());
  }

  /// Returns whether the instance's pool is full on the member. Asks the scheduler only once for
  /// each pool.
  bool is_full(const instance& i, member_id on) {
    scheduler::placement_wish asked{i.head.project, i.name, {}};
    asked.bounds.takes.pool = scheduler::wish_of(state_, i).takes.pool;
    const auto [full, is_new] = full_members_.try_emplace(asked.bounds.takes.pool);
    if (is_new)
      if (const auto seen = workflows::rank_members(ctx_, asked))
        for (const auto& v : seen->verdicts)
          if (v.rejected_by.ends_with("disk is full")) full->second.insert(v.id);
    return full->second.contains(on);
  }

  /// Returns the members that could get a new replica, in the scheduler's order, as two lists: the
  /// members whose host can start the instance, and the others.
  std::pair<std::vector<replica_candidate>, std::vector<replica_candidate>> find_candidates(
      const instance& i) {
    scheduler::placement_wish asked{i.head.project, i.name, scheduler::wish_of(state_, i)};
    asked.bounds.away_from = i.owner;
    asked.bounds.must_fit = false;  // a replica needs room for its data, not for its limits
    const auto seen = workflows::rank_members(ctx_, asked);
    // The failover check reports the missing replica, and the next pass tries again.
    if (!seen) return {};
    std::vector<member> candidates;
    auto probe = i;
    probe.holders.clear();
    for (const auto& v : seen->verdicts) {
      const auto m = state_.row<member>({}, {v.id.value});
      if (!v.rejected_by.empty() || !m || std::ranges::count(i.holders, v.id) != 0 ||
          !can_store(i, *m))
        continue;
      candidates.push_back(*m);
      if (has_host_needs(state_, i)) probe.holders.push_back(v.id);
    }
    const auto reported = gather_facts(ctx_, state_, {.replicated = {probe}});
    if (!reported) return {};
    const auto domain = state_.row<member>({}, {i.owner.value}).value_or(member{}).failure_domain;
    std::pair<std::vector<replica_candidate>, std::vector<replica_candidate>> sorted;
    for (const auto& m : candidates)
      if (!reported->silent.contains(m.id()))
        (has_reported_obstacle(i, m, *reported) ? sorted.second : sorted.first)
            .push_back({m.id(), m.failure_domain != domain, replica_counts_[m.id()]});
    return sorted;
  }

  const workflows::context& ctx_;
  const state_view& state_;
  const facts& known_;
  std::set<member_id> online_;
  std::map<member_id, std::size_t> replica_counts_;
  /// The members whose disk is full, by pool name.
  std::map<std::string, std::set<member_id>> full_members_;
};

}  // namespace

void place_replicas_of(const workflows::context& ctx, const state_view& s,
                       const std::vector<instance>& all, const facts& known) {
  if (!supports(s, feature::replicas)) return;
  replica_placer placer(ctx, s, all, known);
  for (const auto& i : all)
    if (i.status != instance_status::creating && i.status != instance_status::error)
      placer.place(i);
}

}  // namespace muster::failover

#include "actors/workflows/failover/verdict.hpp"

#include "actors/state/healing_conditions.hpp"
#include "actors/state/planned_stops.hpp"
#include "actors/state/spreads/pool_fencing.hpp"
#include "actors/state/spreads/pool_health.hpp"
#include "actors/workflows/failover/start_obstacles.hpp"
#include "schemas/application_replicas.hpp"
#include "schemas/attached_volumes.hpp"
#include "schemas/basic/quotes.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/expanded.hpp"
#include "schemas/features.hpp"
#include "schemas/intent.hpp"
#include "schemas/projects.hpp"
#include "schemas/replica_damage.hpp"
#include "schemas/replica_policy.hpp"
#include "schemas/shared_pools.hpp"
#include "schemas/witnesses.hpp"

#include <algorithm>
#include <tuple>

namespace muster::failover {

namespace {

std::string name_of_member(const state_view& s, member_id id) {
  return s.row<member>({}, {id.value}).value_or(member{}).name;
}

std::optional<fence::planned_stop> owner_stop(const state_view& s, const instance& i) {
  return fence::planned_stop_of(s.row<member>({}, {i.owner.value}).value_or(member{}));
}

replica_freshness freshness_of(const state_view& s, const instance& i,
                               const replica_contents& held) {
  // The root disk of an application's replica is replaced in each update, and holds no data.
  const bool needs_root = !supports(s, feature::lasting_replicas) ||
                          !i.config.contains(replica_of_key) || volumes_of(s, i).empty();
  if (held.tree != i.tree && needs_root) return replica_freshness::outdated;
  if (held.generation == i.generation) return replica_freshness::current;
  const bool is_carried = i.carried != 0 && i.carried <= held.generation;
  return is_carried && held.generation + 1 == i.generation ? replica_freshness::previous
                                                           : replica_freshness::outdated;
}

/// Matches the instance's volumes with those in the replica, and records any mismatch in `replica`.
/// Volumes are matched by id, because a volume gets a new uuid when it changes its member or is
/// restored.
void match_volumes(const state_view& s, const instance& i, replica_status& replica) {
  for (const auto& v : volumes_of(s, i)) {
    const auto name = in_quotes(v.row.name);
    const auto held = std::ranges::find_if(replica.contents.volumes, [&](const auto& one) {
      return one.second == std::to_string(v.row.head.id.value);
    });
    if (held == replica.contents.volumes.end() ||
        (v.is_shared && !supports(s, feature::volume_replicas))) {
      replica.objection = "the replica lacks the volume " + name;
      continue;
    }
    if (v.is_shared) replica.objection = "the volume " + name + " is no longer synced";
    replica.volumes[v.row.uuid] = held->first;
    if (held->first != v.row.uuid && replica.data == replica_freshness::current)
      replica.objection = "the replica has the volume " + name + " from before its restore";
    if (replica.on != i.owner && has_volume_with_same_name(s, v.row, replica.on))
      replica.unusable = "it has another volume named " + name;
  }
}

replica_status replica_on(const state_view& s, const instance& i, const member& on,
                          const facts& known, const outage& assumed) {
  replica_status replica{on.id()};
  if (const auto host = known.members.find(on.id()); host != known.members.end())
    if (const auto held = host->second.replicas.find(i.head.id);
        held != host->second.replicas.end()) {
      replica.contents = held->second;
      replica.data = freshness_of(s, i, replica.contents);
    }
  const auto& held = replica.contents;
  replica.loss_ms = held.age_ms - std::min(held.age_ms, assumed.silent_ms);
  if (const auto stop = owner_stop(s, i);
      stop && stop->has_last_sync(i.head.id) && replica.data == replica_freshness::current)
    replica.loss_ms = 0;
  if (replica.data != replica_freshness::none) match_volumes(s, i, replica);
  if (replica.data == replica_freshness::outdated)
    replica.objection = "the replica is from before a restore, a rebuild or several moves";
  else if (replica.loss_ms > replica_policy_of(s, i).oldest_ms)
    replica.objection = "the replica is older than cluster.replicas.oldest";
  if (!held.has_image) replica.unusable = "it lacks the base image";
  if (!held.image.empty() && !i.image_fingerprint.empty() && held.image != i.image_fingerprint &&
      !supports(s, feature::lasting_replicas))
    replica.unusable = "the replica is based on another image";
  const auto all = start_obstacles(s, i, on, known);
  const auto obstacle = is_last_resort(all) ? "" : first_text(all);
  replica.is_last_resort = on.state == member_state::evacuated;
  replica.caveat = has_damaged_replica(s, i, on.id()) ? "a drill has found the replica damaged"
                                                      : start_caveat(i, on.id(), known);
  if (replica.data == replica_freshness::none)
    replica.unusable = obstacle.empty() ? "its first sync has not completed" : obstacle;
  // If the member can at least own the instance, an operator can promote the replica to rescue its
  // data, and then repair the configuration.
  if (!obstacle.empty())
    (all.front().prevents_ownership() ? replica.unusable : replica.objection) = obstacle;
  return replica;
}

/// Excludes the replicas beyond `cluster.replicas` from automatic failover. While the owner is
/// online, the leader may drop a surplus replica at any moment, so no failover decision relies on
/// such a replica. As in `choose_replica_members`, the first complete replicas stay, and so does
/// the replica on the member that the instance left in an evacuation or a failover.
void reject_surplus_replicas(const state_view& s, const instance& i,
                             std::vector<replica_status>& all) {
  const auto wanted = replica_policy_of(s, i).count;
  std::stable_partition(all.begin(), all.end(), [&](const replica_status& r) {
    return std::ranges::count(i.seeded, r.on) != 0;
  });
  std::size_t usable = 0;
  for (auto& r : all)
    if (wanted != 0 && r.problem().empty() && !r.is_last_resort && ++usable > wanted &&
        origin_of(s, i) != r.on)
      r.objection = "the replica exceeds cluster.replicas, and is being removed";
}

/// Among the replicas that are at most one sync interval older than the first, moves the replica on
/// the most suitable member to the front.
void prefer_suitable_member(std::uint64_t interval_ms, std::vector<replica_status>& all) {
  if (all.empty()) return;
  const auto newest = all.front().contents;
  const auto best = std::ranges::min_element(all, {}, [&](const replica_status& r) {
    const bool is_recent = r.problem().empty() && r.contents.generation == newest.generation &&
                           r.contents.age_ms <= newest.age_ms + interval_ms;
    return std::tuple(!is_recent, is_recent && r.is_last_resort, is_recent && !r.caveat.empty());
  });
  std::rotate(all.begin(), best, best + 1);
}

std::vector<replica_status> ranked_replicas(const state_view& s, const instance& i,
                                            const facts& known, const outage& assumed) {
  std::vector<replica_status> all;
  for (const auto id : i.holders)
    if (const auto m = s.row<member>({}, {id.value}))
      all.push_back(replica_on(s, i, *m, known, assumed));
  if (!assumed.has_quorum && known.online.contains(i.owner)) reject_surplus_replicas(s, i, all);
  for (auto& r : all)
    if (assumed.lost.contains(r.on)) r.unusable = "it is lost, too";
  const auto rank = [](const replica_status& r) {
    return std::tuple(r.unusable.empty(), r.objection.empty(), r.contents.generation,
                      r.contents.sync);
  };
  std::stable_sort(all.begin(), all.end(), [&](const replica_status& a, const replica_status& b) {
    return rank(a) > rank(b);
  });
  prefer_suitable_member(replica_policy_of(s, i).interval_ms, all);
  return all;
}

std::string offline_voters(const state_view& s, const instance& i, const facts& known) {
  std::string names;
  for (const auto id : known.voters)
    if (id != i.owner && !known.online.contains(id))
      names += (names.empty() ? "; offline: " : ", ") + name_of_member(s, id);
  return names;
}

/// Returns why the cluster would not fail the instance over automatically, whatever the target;
/// empty if it would.
std::string why_not_automatic(const state_view& s, const instance& i, const facts& known,
                              const outage& assumed) {
  if (replica_policy_of(s, i).healing.empty() && !has_shared_root(s, i))
    return "cluster.healing is not set";
  if (intent_of(i) == power::stopped) return "it is stopped";
  if (fence::threshold_s(s) == 0) return "cluster.healing_threshold is not set";
  if (const auto end_ms = fence::suspension_end_ms(s); fence::is_failover_suspended(s))
    return "failover is suspended until " +
           (end_ms ? fence::utc_time_text(*end_ms) + ", or until " : "") +
           "you run: muster failover resume";
  const auto left = std::ranges::count_if(known.voters, [&](member_id id) {
    return id != i.owner && known.online.contains(id) && !assumed.lost.contains(id);
  });
  if (!assumed.has_quorum && static_cast<std::size_t>(left) <= known.voters.size() / 2)
    return "the other voters have no quorum without " + name_of_member(s, i.owner) +
           offline_voters(s, i, known);
  return {};
}

std::string why_not_fenced(const state_view& s, const instance& i) {
  const auto owner = s.row<member>({}, {i.owner.value}).value_or(member{});
  const auto stop = fence::planned_stop_of(owner);
  if (stop && !fence::grace_s(s))
    return owner.name + " was stopped in order, and cluster.healing_grace is never";
  if (stop && is_recreated(s, i) &&
      (!fence::may_recreate_without_loss_of_member(s) ||
       stop->kind == fence::stop_kind::daemon_without_recreation))
    return owner.name +
           " was stopped in order and still has the instance's files, which are given up only if "
           "cluster.healing_grace was set";
  if (value_in(owner.own_config, fence::lease_key).empty())
    return owner.name +
           " holds no lease: it was shut down on purpose, is starting, or was lost while failover "
           "was suspended";
  return fence::may_be_healed(s, i) ? ""
                                    : owner.name + " has not confirmed that it fences the instance";
}

/// Returns whether the instance asks for more memory than any of the reporting members has.
bool exceeds_all_members(const state_view& s, const instance& i, const facts& known) {
  const auto limit = units::bytes(value_in(expand(s, i).config, "limits.memory")).value_or(0);
  std::uint64_t most = 0;
  for (const auto& [id, host] : known.members) most = std::max(most, host.memory_total);
  return most != 0 && limit > most;
}

/// Explains why an instance that asks for replicas has no replica member.
std::string why_no_replica_member(const state_view& s, const instance& i, const facts& known) {
  constexpr std::size_t named_max = 10;
  std::string reasons;
  std::size_t count = 0;
  for (const auto& m : hosting_members(s)) {
    if (m.id() == i.owner) continue;
    auto why =
        known.online.contains(m.id()) ? first_text(record_obstacles(s, i, m)) : "it is offline";
    if (const auto mode = value_in(m.config, "scheduler.instance"); why.empty() && mode == "manual")
      why = "scheduler.instance=manual";
    for (const auto& one : volumes_of(s, i))
      if (why.empty() && has_volume_with_same_name(s, one.row, m.id()))
        why = "it has another volume named " + in_quotes(one.row.name);
    if (why.empty()) return "no member has been assigned to store a replica yet";
    if (++count <= named_max) reasons += (reasons.empty() ? ": " : "; ") + m.name + ": " + why;
  }
  return "no other member can store a replica" + reasons;
}

void choose_replica(const state_view& s, const instance& i, const facts& known,
                    const outage& assumed, verdict& v) {
  const auto request = replica_policy_of(s, i);
  if (!v.replicas.empty()) {
    const auto& best = v.replicas.front();
    const bool is_wanted = request.count != 0 && request.obstacle.empty();
    if (best.unusable.empty() && (assumed.is_requested || (best.objection.empty() && is_wanted))) {
      v.target = best.on;
      v.loss_ms = best.loss_ms;
      v.is_last_resort = best.is_last_resort;
      return;
    }
  }
  v.is_misconfigured =
      request.count == 0 || !request.obstacle.empty() || request.oldest_ms < request.interval_ms;
  if (request.count == 0 && (v.replicas.empty() || !assumed.is_requested))
    v.reason = "it has no replicas: cluster.replicas is not set";
  else if (!request.obstacle.empty())
    v.reason = "it cannot have replicas: " + request.obstacle;
  else if (v.replicas.empty())
    v.reason = why_no_replica_member(s, i, known);
  else
    for (const auto& r : v.replicas)
      v.reason += (v.reason.empty() ? "" : "; ") + name_of_member(s, r.on) + ": " + r.problem();
}

bool is_image_available(const state_view& s, const instance& i, const facts& known,
                        const outage& assumed) {
  const auto file = s.by_name<image>(home_of(s, i.head.project, "images"), i.image_fingerprint);
  return file && std::ranges::any_of(file->locations, [&](member_id on) {
           return on != i.owner && known.online.contains(on) && !assumed.lost.contains(on);
         });
}

void choose_member(const state_view& s, const instance& i, const facts& known,
                   const obstacle_of_member& further, verdict& v) {
  const auto ranked = rank_targets(s, i, known, further);
  v.target = ranked.chosen ? ranked.chosen : choose_last_resort(s, i, known, further);
  v.is_last_resort = v.target != ranked.chosen;
  if (!v.target) v.reason = "no member can take it (" + describe_ranking(ranked) + ")";
}

void choose_recreation(const state_view& s, const instance& i, const facts& known,
                       const outage& assumed, verdict& v) {
  v.is_misconfigured = true;
  if (!fence::wants_healing(s, i)) {
    v.reason = "it has snapshots, which cluster.healing=recreate would lose";
    return;
  }
  if (!dependent_disks_in(i.devices).empty()) {
    v.reason = "its dependent volumes cannot be recreated: use cluster.healing=replica";
    return;
  }
  if (i.image_fingerprint.empty()) {
    v.reason = "it has no base image to be recreated from: use cluster.healing=replica";
    return;
  }
  v.is_misconfigured = false;
  if (!is_image_available(s, i, known, assumed)) {
    v.reason = "no other online member has its image";
    return;
  }
  const auto volumes = volumes_of(s, i);
  const auto further = [&](const member& m) -> std::string {
    for (const auto& one : volumes)
      if (!has_volume_with_same_name(s, one.row, m.id()))
        return "it lacks the volume " + in_quotes(one.row.name);
    return assumed.lost.contains(m.id()) ? "it is lost, too" : volume_swap_obstacle(s, i, m.id());
  };
  choose_member(s, i, known, further, v);
}

void choose_shared_target(const state_view& s, const instance& i, const facts& known,
                          const outage& assumed, verdict& v) {
  if (i.status == instance_status::creating && i.carried == 0) {
    v.reason = "its creation has not finished";
    return;
  }
  const auto further = [&](const member& m) -> std::string {
    if (assumed.lost.contains(m.id())) return "it is lost, too";
    const auto why = state::storage_fence_obstacle(s, i, m.id());
    return why.empty() ? shared_target_obstacle(s, i, m) : why;
  };
  choose_member(s, i, known, further, v);
}

}  // namespace

std::string shared_target_obstacle(const state_view& s, const instance& i, const member& on) {
  const auto pool = s.by_name<storage_pool>({}, root_pool_of(expand(s, i).devices));
  if (pool && !state::is_pool_healthy(s, on.id(), *pool))
    return "the storage pool " + in_quotes(pool->name) + " is unavailable there";
  return takeover_obstacle(s, i, on.id());
}

bool is_recreated(const state_view& s, const instance& i) {
  return !awaits_promotion(i) && intent_of(i) != power::stopped &&
         replica_policy_of(s, i).healing == "recreate";
}

verdict judge(const state_view& s, const instance& i, const facts& known, const outage& assumed) {
  verdict v;
  v.is_protected = !replica_policy_of(s, i).healing.empty() && intent_of(i) != power::stopped;
  v.replicas = ranked_replicas(s, i, known, assumed);
  const bool has_replica = !v.replicas.empty() && v.replicas.front().unusable.empty();
  v.recreates = is_recreated(s, i) && !(assumed.is_requested && has_replica);
  if (!assumed.is_requested)
    v.reason = awaits_promotion(i) ? "it awaits the promotion of a replica"
                                   : why_not_automatic(s, i, known, assumed);
  if (!v.reason.empty()) return v;
  if (v.recreates)
    choose_recreation(s, i, known, assumed, v);
  else if (has_shared_root(s, i))
    choose_shared_target(s, i, known, assumed, v);
  else
    choose_replica(s, i, known, assumed, v);
  if (!v.target && exceeds_all_members(s, i, known)) v.is_misconfigured = true;
  if (v.target && !assumed.is_requested) v.reason = why_not_fenced(s, i);
  const auto chosen = std::ranges::find(v.replicas, v.target, &replica_status::on);
  const auto caveat = chosen != v.replicas.end() && !v.recreates ? chosen->caveat
                                                                 : start_caveat(i, v.target, known);
  if (v.target && v.reason.empty() && !caveat.empty() && !assumed.has_quorum)
    v.reason = name_of_member(s, v.target) + ": " + caveat +
               ". A failover would start the instance there nevertheless";
  if (!v.reason.empty()) v.target = {};
  return v;
}

std::vector<verdict> judge_together(const state_view& s, const std::vector<instance>& all,
                                    const facts& known, const outage& assumed) {
  std::set<member_id> owners;
  for (const auto& i : all) owners.insert(i.owner);
  std::vector<verdict> verdicts(all.size());
  for (const auto last : owners) {
    auto remaining = known;
    for (const bool is_last : {false, true})
      for (std::size_t n = 0; n < all.size(); ++n) {
        if ((all[n].owner == last) != is_last) continue;
        auto outcome = judge(s, all[n], remaining, assumed);
        if (outcome.target) reserve_start(s, all[n], outcome.target, remaining);
        if (is_last) verdicts[n] = std::move(outcome);
      }
  }
  return verdicts;
}

scheduler::planned_move replica_move_of(const state_view& s, const instance& i, const verdict& v) {
  scheduler::planned_move move{.sync_interval_ms = replica_policy_of(s, i).interval_ms};
  for (const auto& r : v.replicas)
    if (r.problem().empty() && (!r.is_last_resort || v.is_last_resort))
      move.replicas.push_back({r.on, r.contents.generation, r.contents.age_ms});
  return move;
}

void prefer_replica(const state_view& s, const instance& i, member_id on, verdict& v) {
  const auto ranked = scheduler::rank_replicas(replica_move_of(s, i, v)).verdicts;
  const auto accepted = std::ranges::find(ranked, on, &scheduler::verdict::id);
  if (!v.is_possible() || accepted == ranked.end() || !accepted->rejected_by.empty()) return;
  const auto chosen = std::ranges::find(v.replicas, on, &replica_status::on);
  v.target = on;
  v.loss_ms = chosen->loss_ms;
  v.is_last_resort = chosen->is_last_resort;
  std::rotate(v.replicas.begin(), chosen, chosen + 1);
}

bool has_enough_replicas(const state_view& s, instance i, const facts& known,
                         std::vector<member_id> kept) {
  i.holders = std::move(kept);
  const auto usable = std::ranges::count_if(ranked_replicas(s, i, known, {}), [](const auto& r) {
    return r.problem().empty() && !r.is_last_resort;
  });
  return static_cast<std::size_t>(usable) >= replica_policy_of(s, i).count;
}

}  // namespace muster::failover

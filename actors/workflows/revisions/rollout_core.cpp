#include "actors/workflows/revisions/rollout_core.hpp"

#include <algorithm>
#include <map>
#include <tuple>

namespace muster::workflows {

namespace {

using replica_list = std::vector<application_replica>;

/// Counts the replicas that are meant to stay.
struct replica_counts {
  std::size_t whole = 0;
  std::size_t serving = 0;
  std::size_t current = 0;
  std::size_t proven = 0;  ///< replicas of the wanted version that serve
  /// Replicas that serve, or have the most recent earlier version that worked.
  std::size_t dependable = 0;
  std::map<member_id, std::size_t> by_member;

  explicit replica_counts(const replica_list& all) {
    for (const auto& r : all) {
      if (r.is_broken || r.is_retiring || r.is_displaced) continue;
      ++whole;
      ++by_member[r.on];
      serving += r.serves ? 1 : 0;
      current += r.is_current ? 1 : 0;
      proven += r.is_current && r.serves ? 1 : 0;
      dependable += r.serves || r.is_last_good ? 1 : 0;
    }
  }
  [[nodiscard]] std::size_t on(member_id m) const {
    return by_member.contains(m) ? by_member.at(m) : 0;
  }
};

/// Returns the replica that is needed least among those for which `may_go` is true.
template <class Test>
std::optional<object_id> least_needed(const replica_list& all, const replica_counts& n,
                                      Test may_go) {
  const auto need = [&](const application_replica& r) {
    return std::tuple(!r.is_displaced, r.serves, r.is_last_good && !r.serves, r.is_current,
                      n.whole - n.on(r.on), UINT64_MAX - r.id.value);
  };
  const application_replica* least = nullptr;
  for (const auto& r : all)
    if (!r.is_member_offline && may_go(r) && (!least || need(r) < need(*least))) least = &r;
  return least ? std::optional(least->id) : std::nullopt;
}

rollout_step start_first(std::size_t wanted, const replica_list& all,
                         const rollout_policy& policy) {
  const replica_counts n(all);
  const bool is_in_doubt = policy.has_failed || (n.proven == 0 && n.whole > n.current);
  const bool falls_back = policy.has_last_good && is_in_doubt;
  if (falls_back && n.dependable < wanted) return {.adds = true, .adds_last_good = true};
  if (n.whole < wanted) return {.adds = true};
  std::size_t largest = 0;
  for (const auto& [on, count] : n.by_member) largest = std::max(largest, count);
  const bool has_surplus = n.whole > wanted + 1;
  const bool has_several_unproven = n.current - n.proven > 1;
  const auto retired = least_needed(all, n, [&](const application_replica& r) {
    if (r.is_broken || r.is_displaced) return n.serving >= wanted;
    if (r.serves) return n.serving > wanted;
    if (r.is_current && has_several_unproven && (falls_back || (is_in_doubt && has_surplus)))
      return true;
    // Wait for a replica whose member has just come back online. Once that replica serves, a
    // surplus replica can be retired on a member that has more replicas.
    if (r.is_current) return n.current > wanted && (r.is_overdue || n.on(r.on) == largest);
    if (r.is_last_good && falls_back) return n.serving >= wanted;
    return n.serving >= wanted || n.proven != 0 || (has_surplus && !has_several_unproven);
  });
  if (retired) return {.retires = retired};
  return {.adds = n.current < wanted && n.proven == n.current};
}

rollout_step stop_first(std::size_t wanted, const replica_list& all, const rollout_policy& policy) {
  const replica_counts n(all);
  const bool rolls_back = policy.has_failed && policy.rolls_back && policy.has_last_good;
  const auto failed = least_needed(all, n, [&](const application_replica& r) {
    return r.is_broken || (rolls_back && r.is_current && !r.serves && r.is_overdue);
  });
  if (failed) return {.retires = failed};
  if (n.whole < wanted) {
    const bool has_others = n.whole > n.current;
    return {.adds = true,
            .adds_last_good =
                rolls_back || (policy.has_last_good && has_others && n.proven < n.current)};
  }
  const bool may_update = !policy.has_failed && n.proven == n.current;
  return {.retires = least_needed(all, n, [&](const application_replica& r) {
            if (r.is_displaced) return n.serving >= wanted;
            if (n.whole > wanted) return !r.serves || n.serving > wanted;
            return may_update && !r.is_current;
          })};
}

}  // namespace

rollout_step next_rollout_step(std::size_t wanted, std::vector<application_replica> all,
                               const rollout_policy& policy) {
  for (auto& r : all) {
    if (r.is_retiring && !r.is_member_offline) return {.retires = r.id};
    if (policy.holds_exclusive_resources) r.is_displaced = false;
  }
  if (!policy.holds_exclusive_resources)
    std::erase_if(all, [](const application_replica& r) { return r.is_member_offline; });
  return policy.stops_first ? stop_first(wanted, all, policy) : start_first(wanted, all, policy);
}

}  // namespace muster::workflows

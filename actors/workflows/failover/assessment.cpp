#include "actors/workflows/failover/assessment.hpp"

#include "actors/instances/priorities.hpp"
#include "actors/workflows/failover/gathering.hpp"
#include "schemas/replica_policy.hpp"
#include "schemas/shared_pools.hpp"

#include <algorithm>

namespace muster::failover {

namespace {

bool asks_for_protection(const string_map& config) {
  return config.contains("cluster.replicas") || config.contains("cluster.healing");
}

inquiry inquiry_about(const state_view& s, const std::vector<instance>& all,
                      const std::set<member_id>& lost) {
  inquiry about{.lost = lost, .with_memory = true};
  for (const auto& i : all) {
    if (!i.holders.empty()) about.replicated.push_back(i);
    if (is_recreated(s, i) || has_shared_root(s, i)) about.placed.push_back(i);
  }
  return about;
}

/// Returns the instances in the order in which they get scarce memory, ports and devices.
std::vector<instance> by_priority(const state_view& s, const std::vector<instance>& all) {
  std::multimap<std::uint64_t, const instance*, std::greater<>> ordered;
  for (const auto& i : all) {
    const auto priority = instances::boot_position(s, i).priority;
    ordered.emplace(priority == instances::boot_order::before_all ? 0 : priority, &i);
  }
  std::vector<instance> sorted;
  for (const auto& [priority, i] : ordered) sorted.push_back(*i);
  return sorted;
}

void add_verdicts(const state_view& s, const std::vector<instance>& listed, const facts& known,
                  const outage& assumed, std::vector<assessed>& judged) {
  const auto all = by_priority(s, listed);
  auto verdicts = judge_together(s, all, known, assumed);
  for (std::size_t n = 0; n < all.size(); ++n) judged.push_back({all[n], std::move(verdicts[n])});
}

}  // namespace

/// Most instances ask for neither replicas nor failover. That can be seen from the keys of the
/// instances, profiles and projects, which is cheaper than expanding the configuration of each
/// instance.
std::function<bool(const instance&)> protection_test(const state_view& s) {
  std::set<std::uint64_t> projects;
  std::set<std::string> profiles;
  for (const auto& p : s.all<project>())
    if (asks_for_protection(p.config)) projects.insert(p.head.id.value);
  for (const auto& p : s.all<profile>())
    if (asks_for_protection(p.config)) profiles.insert(p.name);
  const bool has_shared_pool =
      std::ranges::any_of(s.all<storage_pool>(), is_shared_driver, &storage_pool::driver);
  return [&s, projects, profiles, has_shared_pool](const instance& i) {
    const auto may_ask = [&](const std::string& name) { return profiles.contains(name); };
    const bool is_candidate = has_shared_pool || asks_for_protection(i.config) ||
                              projects.contains(i.head.project.value) ||
                              std::ranges::any_of(i.profiles, may_ask);
    const auto request = is_candidate ? replica_policy_of(s, i) : replica_policy{};
    return !i.holders.empty() || request.count != 0 || !request.healing.empty();
  };
}

std::vector<instance> instances_with_protection(const state_view& s, member_id owner) {
  std::vector<instance> all;
  const auto collect = [&all, has_protection = protection_test(s)](const instance& i) {
    if (has_protection(i)) all.push_back(i);
  };
  if (owner)
    for (const auto& i : s.referring<instance>(by_id(table::member, owner))) collect(i);
  else
    s.each(table::instance, std::nullopt, [&](const object& row) {
      collect(std::get<instance>(row));
      return true;
    });
  return all;
}

result<std::vector<assessed>> assess(const workflows::context& ctx, const state_view& s,
                                     const std::vector<instance>& all, const outage& assumed,
                                     facts* gathered) {
  auto known = gather_facts(ctx, s, inquiry_about(s, all, assumed.lost));
  MUSTER_TRY(known);
  std::vector<assessed> judged;
  add_verdicts(s, all, *known, assumed, judged);
  if (gathered) *gathered = *std::move(known);
  return judged;
}

result<std::vector<assessed>> assess_each_member(const workflows::context& ctx, const state_view& s,
                                                 const std::vector<instance>& all,
                                                 facts* gathered) {
  auto known = gather_facts(ctx, s, inquiry_about(s, all, {}));
  MUSTER_TRY(known);
  std::map<member_id, std::vector<instance>> by_owner;
  for (const auto& i : all) by_owner[i.owner].push_back(i);
  std::vector<assessed> judged;
  for (const auto& [owner, own] : by_owner) {
    const auto silent_ms = known->online.contains(owner) ? 0 : silent_ms_of(ctx, owner);
    add_verdicts(s, own, *known, {.silent_ms = silent_ms}, judged);
  }
  if (gathered) *gathered = *std::move(known);
  return judged;
}

std::uint64_t silent_ms_of(const workflows::context& ctx, member_id other) {
  const auto own = own_silent_ms(ctx, other);
  const auto reported = own != 0 ? own : reported_silent_ms(ctx, other);
  return reported != 0 ? reported : since_previous_quorum_ms(ctx);
}

}  // namespace muster::failover

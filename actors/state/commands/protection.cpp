#include "actors/state/commands/protection.hpp"

#include "actors/state/spreads/warnings.hpp"
#include "schemas/expanded.hpp"
#include "schemas/features.hpp"
#include "schemas/problems/warning_types.hpp"
#include "schemas/replica_policy.hpp"

#include <algorithm>

namespace muster::state {

namespace {

constexpr std::array protection_keys{"cluster.healing", "cluster.replicas",
                                     "cluster.replicas.interval", "cluster.replicas.oldest"};

enum class protection : std::uint8_t { none, replicas, failover };

protection protection_of(const state_view& s, const instance& i) {
  const auto policy = replica_policy_of(s, i);
  if (!policy.healing.empty() && (policy.healing != "replica" || policy.count != 0))
    return protection::failover;
  return policy.count != 0 ? protection::replicas : protection::none;
}

/// Returns the value from the instance or its profiles, else from its project.
std::string value_in_effect(const state_view& s, const instance& i, const char* key) {
  const auto value = value_in(expand(s, i).config, key);
  const auto in = s.row<project>({}, {i.head.project.value});
  return value.empty() && in ? value_in(in->config, key) : value;
}

}  // namespace

void keep_protection(const state_view& s, const instance& before, instance& restored) {
  if (!supports(s, feature::problem_records)) return;
  for (const auto* key : protection_keys) {
    restored.config.erase(key);
    if (before.config.contains(key))
      restored.config[key] = before.config.at(key);
    else if (const auto value = value_in_effect(s, before, key);
             !value.empty() && value != value_in_effect(s, restored, key))
      restored.config[key] = value;
  }
}

void add_protection_keys(const string_map& from, string_map& to) {
  for (const auto* key : protection_keys)
    if (from.contains(key)) to.try_emplace(key, from.at(key));
}

void warn_of_lost_protection(transaction& tx, const instance& before, const instance& after) {
  const bool names_keys = std::ranges::any_of(protection_keys, [&](const char* key) {
    return value_in(before.config, key) != value_in(after.config, key);
  });
  const char* cause = before.head.project != after.head.project ? "a move to another project"
                      : before.profiles != after.profiles       ? "a change of its profiles"
                      : before.devices != after.devices         ? "a move to another storage pool"
                                                                : nullptr;
  if (names_keys || !cause || !supports(tx.level(), feature::problem_records)) return;
  const auto had = protection_of(tx, before);
  if (protection_of(tx, after) >= had) return;
  // The severity records which protection was lost.
  const bool had_failover = had == protection::failover;
  raise(tx, {warning_type::protection_lost,
             {},
             key_of(after),
             std::string(had_failover ? "The instance no longer fails over"
                                      : "The instance no longer has replicas") +
                 ", after " + cause,
             had_failover ? severity::high : severity::moderate});
}

bool has_regained_protection(const state_view& s, const warning& lost) {
  const auto i = s.row<instance>(lost.about.project, lost.about.id);
  return i && protection_of(s, *i) >=
                  (lost.weight == severity::high ? protection::failover : protection::replicas);
}

}  // namespace muster::state

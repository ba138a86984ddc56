#include "actors/state/healing_conditions.hpp"

#include "schemas/attached_volumes.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/expanded.hpp"
#include "schemas/features.hpp"
#include "schemas/replica_policy.hpp"
#include "schemas/row_scopes.hpp"
#include "schemas/shared_pools.hpp"

#include <algorithm>

namespace muster::fence {

bool wants_healing(const state_view& s, const instance& i) {
  const auto policy = replica_policy_of(s, i);
  const auto& how = policy.healing;
  if (how == shared_healing) {
    const auto pool = root_pool_of(expand(s, i).devices);
    return std::ranges::all_of(volumes_of(s, i), [&](const attached_volume& v) {
      return volume_move_obstacle(v, pool).empty();
    });
  }
  if (how == "replica") return !i.holders.empty() && policy.obstacle.empty();
  return how == "recreate" && (supports(s, feature::recreation_with_snapshots) ||
                               s.all<instance_snapshot>(within(i)).empty());
}

bool is_fencing_confirmed(const instance& i) {
  return value_in(i.config, guarded_key) == std::to_string(i.generation);
}

bool may_be_healed(const state_view& s, const instance& i) {
  return is_fencing_confirmed(i) && wants_healing(s, i);
}

std::uint64_t longest_lease_ms(const member& m) {
  constexpr std::uint64_t most_ms = (std::uint64_t{1} << 31) * 1000;
  const auto lease = units::number(value_in(m.own_config, lease_key), most_ms);
  const auto watchdog = units::number(value_in(m.own_config, watchdog_key), most_ms);
  return lease ? *lease + watchdog.value_or(0) : 0;
}

bool is_failover_suspended(const state_view& s) {
  return units::is_true(
      value_in(s.only<server_config>().value_or(server_config{}).config, suspended_key));
}

}  // namespace muster::fence

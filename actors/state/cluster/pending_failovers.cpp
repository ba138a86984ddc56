#include "actors/state/cluster/pending_failovers.hpp"

#include "actors/state/healing_conditions.hpp"
#include "actors/state/planned_stops.hpp"
#include "schemas/features.hpp"
#include "schemas/intent.hpp"
#include "schemas/replica_policy.hpp"

namespace muster::state {

void begin_pending_failovers(transaction& tx, const member& former, bool promotes) {
  if (!supports(tx.level(), feature::surviving_disks)) return;
  // A leader has waited for the lease of a lost member already.
  const auto stop = fence::planned_stop_of(former);
  const bool runs_nothing = (is_lost(former) && !fence::extension_of(former)) ||
                            (stop && stop->kind == fence::stop_kind::instances);
  const auto lease_ms = runs_nothing ? 0 : fence::longest_run_ms(former);
  for (const auto& i : tx.referring<instance>(by_id(table::member, former.id()))) {
    const bool is_stopped = intent_of(i) == power::stopped &&
                            i.status != instance_status::running &&
                            i.status != instance_status::frozen;
    if (is_stopped || awaits_promotion(i) || !fence::may_be_healed(tx, i)) continue;
    auto next = tx.row<pending_failover>({}, i.head.id).value_or(pending_failover{});
    const bool has_waited =
        tx.row<member_standing>({}, former.head.id).value_or(member_standing{}).is_dead;
    next.head.id = i.head.id;
    if (!has_waited) next.lease_ms = lease_ms;
    next.awaits_leader = promotes && intent_of(i) != power::stopped &&
                         replica_policy_of(tx, i).healing == "replica" &&
                         fence::longest_lease_ms(former) != 0;
    put_pending_failover(tx, next);
  }
}

void put_pending_failover(transaction& tx, const pending_failover& next) {
  if (next.lease_ms != 0 || next.awaits_leader)
    tx.put(next);
  else if (tx.get(key_of(next)))
    tx.erase(key_of(next));
}

void end_awaited_promotion(transaction& tx, object_id instance) {
  auto pending = tx.row<pending_failover>({}, instance);
  if (pending && std::exchange(pending->awaits_leader, false)) put_pending_failover(tx, *pending);
}

}  // namespace muster::state

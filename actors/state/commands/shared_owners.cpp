#include "actors/state/commands/shared_owners.hpp"

#include "actors/state/commands/ownership.hpp"
#include "schemas/expanded.hpp"
#include "schemas/move_state.hpp"
#include "schemas/shared_pools.hpp"
#include "schemas/witnesses.hpp"

namespace muster::state {

namespace {

/// Prefers a member that has the pool, is online, and is in service.
member_id successor_for(const state_view& s, const storage_pool& pool, member_id gone) {
  member_id best;
  int best_rank = -1;
  auto parts = pool.across.parts;
  for (const auto& m : hosting_members(s)) {
    const bool has_pool =
        parts[m.id()].state == part_state::created &&
        value_in(parts[m.id()].config, "source") == value_in(parts[gone].config, "source");
    const bool is_offline =
        s.row<member_standing>({}, m.head.id).value_or(member_standing{}).is_offline;
    const int rank = (has_pool ? 4 : 0) + (is_offline ? 0 : 2) + (may_receive(m) ? 1 : 0);
    if (m.id() == gone || rank <= best_rank) continue;
    best = m.id();
    best_rank = rank;
  }
  return best;
}

}  // namespace

void reassign_shared_objects(transaction& tx, member_id gone, member_id successor) {
  for (const auto& pool : tx.all<storage_pool>()) {
    if (!is_shared_driver(pool.driver)) continue;
    const auto to = successor ? successor : successor_for(tx, pool, gone);
    for (auto& v : tx.referring<volume>(by_id(table::member, gone))) {
      if (v.pool != pool.head.id) continue;
      v.owner = to;
      tx.put(v);
      // The log index of a record is its fencing token.
      for (auto& one : tx.all<volume_snapshot>(project_id{v.head.id.value})) tx.put(one);
    }
    for (auto& i : tx.referring<instance>(by_id(table::member, gone))) {
      if (root_pool_of(expand(tx, i).devices) != pool.name ||
          (i.status == instance_status::creating && i.generation == 1))
        continue;
      if (i.carried == 0) i.carried = i.generation;
      change_owner(tx, i, to);
      i.status = instance_status::creating;
      apply_move_event(i, move_event::abandoned);
      tx.put(i);
    }
  }
}

}  // namespace muster::state

#include "actors/state/commands/ownership.hpp"

#include "actors/state/healing_conditions.hpp"
#include "actors/state/undelivered.hpp"
#include "schemas/features.hpp"
#include "schemas/intent.hpp"
#include "schemas/move_state.hpp"

namespace muster::state {

bool is_surrendered(const state_view& s, const instance& row) {
  return supports(s, feature::surrendered_instances) && row.wanted == power::stopped &&
         row.status != instance_status::running && row.status != instance_status::frozen &&
         value_in(row.config, surrender_key) == std::to_string(row.generation);
}

status check_lost(const transaction& tx, const instance& row, std::uint64_t generation) {
  const auto owner = tx.row<member>({}, {row.owner.value});
  if (row.generation == generation && intent_of(row) != power::stopped && owner &&
      (owner->state == member_state::evacuated || is_surrendered(tx, row)))
    return ok();
  return fail(errc::changed,
              "the instance no longer needs to fail over, so it stays on its member");
}

void change_owner(transaction& tx, instance& row, member_id owner) {
  if (supports(tx.level(), feature::movable_backups))
    for (auto& stored : tx.all<backup>(project_id{row.head.id.value})) {
      const auto on = stored.stored_on ? stored.stored_on : row.owner;
      stored.stored_on = on == owner ? member_id{} : on;
      tx.put(stored);
    }
  // The old owner has confirmed that it fences the instance, that is, stops it when cut off from
  // the cluster. That confirmation stays valid for the new owner, because the new owner sets up
  // fencing for such an instance before starting it.
  const auto mark = row.config.find(fence::guarded_key);
  if (supports(tx.level(), feature::inherited_fencing) && mark != row.config.end() &&
      mark->second == std::to_string(row.generation))
    mark->second = std::to_string(row.generation + 1);
  if (supports(tx.level(), feature::surrendered_instances)) row.config.erase(surrender_key);
  row.owner = owner;
  ++row.generation;
  std::erase(row.holders, owner);
  row.seeded.clear();
  row.claims.clear();
  if (supports(tx.level(), feature::copy_destinations)) row.config.erase(destination_key);
}

void resume_intent(transaction& tx, instance& row) {
  if (!supports(tx.level(), feature::power_intent)) return;
  apply_move_event(row, move_event::failed_over);
}

}  // namespace muster::state

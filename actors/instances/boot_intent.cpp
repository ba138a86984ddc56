#include "actors/instances/boot_intent.hpp"

#include "actors/instances/priorities.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/expanded.hpp"
#include "schemas/intent.hpp"
#include "schemas/move_state.hpp"
#include "storage/threads/tasks.hpp"

namespace muster::instances {

namespace {

/// Returns whether an online member is evacuating or restoring. Such a member starts the instances
/// that it has moved.
bool is_maintenance_in_progress(const state_view& s) {
  const auto all = s.all<member>();
  return std::any_of(all.begin(), all.end(), [&](const member& m) {
    return (m.state == member_state::evacuating || m.state == member_state::restoring) &&
           !s.row<member_standing>({}, m.head.id).value_or(member_standing{}).is_offline;
  });
}

/// Returns the instances that run. Their cgroups decide where a pool hangs or cannot be read.
std::set<object_id> running_instances(const instances_settings& with) {
  constexpr std::chrono::seconds observation_timeout{10};
  std::map<std::string, std::set<object_id>> by_pool;
  for (const auto& [id, pool] : with.drivers.processes->list_with_pools()) by_pool[pool].insert(id);
  std::map<std::string, storage::task<std::map<object_id, found>>> observations;
  for (const auto& [pool, ids] : by_pool) {
    observations[pool] = storage::start_task(
        "observation of pool " + pool,
        [processes = with.drivers.processes, ids = ids] { return processes->observe(ids); });
    observations[pool].detach();
  }
  const auto deadline = std::chrono::steady_clock::now() + observation_timeout;
  std::set<object_id> running;
  for (auto& [pool, observed] : observations) {
    const auto seen = observed.wait_until(deadline) ? observed.get() : std::map<object_id, found>{};
    for (const auto id : by_pool[pool])
      if (seen.contains(id) ? seen.at(id).is_running : with.drivers.processes->has_processes(id))
        running.insert(id);
  }
  return running;
}

}  // namespace

std::set<object_id> instances_with_autostart(const acting_member& me) {
  std::set<object_id> all;
  for (const auto& row : me.view->referring<instance>(by_id(table::member, me.self)))
    if (units::flag(value_in(expand(*me.view, row).config, "boot.autostart")))
      all.insert(row.head.id);
  return all;
}

std::optional<boot_order> begin_boot(const instances_settings& with, const acting_member& me,
                                     const std::set<object_id>& ordered) {
  std::vector<boot_wish> all;
  const auto running = running_instances(with);
  const auto own = me.view->row<member>({}, {me.self.value});
  // An evacuated member starts nothing, so `boot.autostart` is ignored there.
  const bool is_out = own && !may_receive(*own) && !is_lost(*own);
  for (const auto& row : me.view->referring<instance>(by_id(table::member, me.self))) {
    if (row.status == instance_status::creating || awaits_promotion(row) ||
        running.contains(row.head.id))
      continue;
    const auto config = expand(*me.view, row).config;
    const bool was_wanted = row.wanted != power::stopped;
    const bool must_stay_stopped =
        !was_wanted && units::is_true(value_in(config, "security.protection.start"));
    const bool is_wanted =
        is_out || must_stay_stopped || ordered.contains(row.head.id)
            ? was_wanted
            : units::flag(value_in(config, "boot.autostart")).value_or(was_wanted);
    if (is_wanted != was_wanted) {
      const auto done = with.write(
          want_instance{key_of(row), is_wanted ? power::running : power::stopped, {}}, {}, "boot");
      if (!done && done.error().code != errc::not_found) return std::nullopt;
    }
    if (is_wanted) all.push_back(boot_position(*me.view, row));
  }
  return boot_order(std::move(all));
}

bool was_interrupted(const acting_member& me, const situation& now, const instance& row) {
  if (row.owner != me.self || now.busy.contains(row.head.id) ||
      now.held_back.contains(row.head.id) || row.status != instance_status::stopped)
    return false;
  const auto state = move_state_of(row);
  return next_move_step(state, move_event::found_stopped_in_maintenance) ||
         (next_move_step(state, move_event::found_stopped) &&
          !is_maintenance_in_progress(*me.view));
}

void resume_interrupted(const instances_settings& with, const instance& row) {
  const auto step = next_move_step(row, move_event::found_stopped);
  auto unmarked = row;
  apply_move_step(unmarked, step);
  const auto done = step.wanted
                        ? with.write(want_instance{key_of(row), *step.wanted, {}}, {}, "reconcile")
                        : with.write(replace_object{unmarked, row.head.modified}, {}, "reconcile");
  if (!done)
    with.log("Failed to start instance " + row.name +
             " after an interrupted operation: " + done.error().detail);
}

}  // namespace muster::instances

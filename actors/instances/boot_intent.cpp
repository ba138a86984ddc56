#include "actors/instances/boot_intent.hpp"

#include "actors/instances/priorities.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/expanded.hpp"
#include "schemas/intent.hpp"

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

}  // namespace

std::optional<boot_order> begin_boot(const instances_settings& with, const acting_member& me,
                                     const std::set<object_id>& ordered) {
  std::vector<boot_wish> all;
  const auto seen = with.drivers.processes->observe();
  const auto own = me.view->row<member>({}, {me.self.value});
  // An evacuated member starts nothing, so `boot.autostart` is ignored there.
  const bool is_out = own && !may_receive(*own) && !is_lost(*own);
  for (const auto& row : me.view->referring<instance>(by_id(table::member, me.self))) {
    const auto here = seen.find(row.head.id);
    if (row.status == instance_status::creating || awaits_promotion(row) ||
        (here != seen.end() && here->second.is_running))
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

void resume_interrupted(const instances_settings& with, const acting_member& me,
                        const situation& now) {
  for (const auto& [id, row] : now.rows) {
    if (row.owner != me.self || row.resume == power::stopped || now.busy.contains(id) ||
        now.held_back.contains(id) || row.status != instance_status::stopped)
      continue;
    const auto stopped_by = value_in(row.config, was_running_key);
    if (stopped_by == stopped_to_move ||
        (!stopped_by.empty() && is_maintenance_in_progress(*me.view)))
      continue;
    auto unmarked = row;
    // Without this key, the next reconciliation starts the instance.
    unmarked.config.erase(was_running_key);
    const auto done =
        stopped_by.empty()
            ? with.write(want_instance{key_of(row), row.resume, {}}, {}, "reconcile")
            : with.write(replace_object{unmarked, row.head.modified}, {}, "reconcile");
    if (!done)
      with.log("Failed to start instance " + row.name +
               " after an interrupted operation: " + done.error().detail);
  }
}

}  // namespace muster::instances

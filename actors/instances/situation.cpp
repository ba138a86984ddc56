#include "actors/instances/situation.hpp"

#include "actors/instances/former_leases.hpp"
#include "actors/state/instance_references.hpp"
#include "schemas/intent.hpp"
#include "schemas/projects.hpp"
#include "schemas/replica_policy.hpp"

namespace muster::instances {

namespace {

/// Returns this member's instances, and those of other members that have files here.
std::map<object_id, instance> rows_of(const acting_member& me,
                                      const std::map<object_id, found>& seen) {
  std::map<object_id, instance> rows;
  const auto add = [&](const target& what) {
    for (auto& row : me.view->referring<instance>(what)) rows.emplace(row.head.id, std::move(row));
  };
  add(by_id(table::member, me.self));
  for (const auto& [id, one] : seen)
    if (!rows.contains(id)) add(by_id(table::instance, id));
  return rows;
}

/// Returns when each of this member's instances, one of its profiles or one of their networks last
/// changed.
std::map<object_id, log_index> changes_of(const acting_member& me,
                                          const std::map<object_id, instance>& rows) {
  std::map<object_id, log_index> all;
  std::map<std::pair<project_id, std::string>, log_index> profiles;
  std::map<std::pair<project_id, std::string>, log_index> networks;
  const auto with_networks = [&](project_id of, const device_map& devices, log_index last) {
    for (const auto& [name, device] : devices) {
      if (value_in(device, "type") != "nic") continue;
      const auto [at, is_new] = networks.try_emplace({of, state::link_of(device)});
      if (is_new)
        if (const auto on = find_network(*me.view, of, at->first.second))
          at->second = on->head.modified;
      last = std::max(last, at->second);
    }
    return last;
  };
  const auto changed = [&](project_id of, const std::string& name) {
    const auto [at, is_new] = profiles.try_emplace({of, name});
    if (is_new)
      if (const auto p = me.view->by_name<profile>(home_of(*me.view, of, "profiles"), name))
        at->second = with_networks(of, p->devices, p->head.modified);
    return at->second;
  };
  for (const auto& [id, row] : rows) {
    if (row.owner != me.self || row.wanted == power::stopped) continue;
    auto& last = all[id] = with_networks(row.head.project, row.devices, row.head.modified);
    for (const auto& name : row.profiles) last = std::max(last, changed(row.head.project, name));
  }
  return all;
}

}  // namespace

void fill_records(const acting_member& me, situation& now, previous_look before) {
  const auto has_same_id = [](const auto& a, const auto& b) { return a.first == b.first; };
  const bool is_same = before.applied == me.view->applied() &&
                       before.found.cluster == now.cluster && before.found.self == now.self &&
                       std::ranges::equal(before.found.seen, now.seen, has_same_id);
  now.rows = is_same ? std::move(before.found.rows) : rows_of(me, now.seen);
  now.changed = is_same ? std::move(before.found.changed) : changes_of(me, now.rows);
}

bool is_settled(const situation& now, object_id id) {
  const auto row = now.rows.find(id);
  if (row == now.rows.end() || row->second.wanted == power::stopped) return true;
  const auto here = now.seen.find(id);
  const auto known = now.known.find(id);
  return (here != now.seen.end() && here->second.is_running) ||
         (known != now.known.end() && known->second.failures != 0);
}

void note_absence(const acting_member& me, situation& now) {
  const auto own = me.view->row<member>({}, {me.self.value});
  const bool is_out = own && own->state == member_state::evacuated;
  for (const auto& [id, row] : now.rows) {
    const auto here = now.seen.find(id);
    const bool is_running = here != now.seen.end() && here->second.is_running;
    if (row.owner == me.self && !is_running && (is_out || has_former_lease(*me.view, id)))
      now.held_back.insert(id);
    const bool came_from_here = origin_of(*me.view, row) == me.self;
    if (row.owner != me.self &&
        (came_from_here || replica_policy_of(*me.view, row).healing == "recreate"))
      now.made_anew.insert(id);
  }
}

std::set<object_id> parents_of_changed_snapshots(const row_changes& changes) {
  std::set<object_id> all;
  for (const auto& [key, row] : changes.rows)
    if (key.where == table::instance_snapshot || key.where == table::volume_snapshot ||
        key.where == table::backup)
      all.insert({key.project.value});
  return all;
}

bool has_failover_arrival(const row_changes& changes,
                          const std::function<std::optional<acting_member>()>& acting) {
  return std::ranges::any_of(changes.rows, [&](const auto& change) {
    const auto* row = std::get_if<instance>(change.second.get());
    if (!row || row->status != instance_status::creating || row->wanted == power::stopped ||
        !row->config.contains(origin_key))
      return false;
    const auto me = acting();
    if (!me || row->owner != me->self) return false;
    const auto origin = me->view->row<member>({}, {origin_of(*me->view, *row).value});
    return (origin && is_lost(*origin)) || std::ranges::count(row->lost, row->generation - 1) != 0;
  });
}

}  // namespace muster::instances

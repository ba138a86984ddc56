#include "actors/state/references/kept_instances.hpp"

#include "actors/state/references/volume_replicas.hpp"
#include "actors/state/spreads/warnings.hpp"
#include "schemas/basic/quotes.hpp"
#include "schemas/features.hpp"
#include "schemas/file_positions.hpp"
#include "schemas/intent.hpp"
#include "schemas/move_state.hpp"
#include "schemas/problems/warning_types.hpp"
#include "schemas/projects.hpp"
#include "schemas/volume_replicas.hpp"

#include <algorithm>

namespace muster::state {

namespace {

/// Returns the members that hold a replica of the instance and can become its owner in place of the
/// member `gone`. Members with a current replica come first.
std::vector<member> surviving_replica_members(const state_view& s, const instance& i,
                                              member_id gone) {
  const auto volumes = volumes_of(s, i);
  std::vector<member> all;
  for (const auto id : i.holders) {
    const auto m = s.row<member>({}, {id.value});
    const auto is_taken = [&](const attached_volume& v) {
      return has_volume_with_same_name(s, v.row, id);
    };
    if (!m || id == gone || std::ranges::any_of(volumes, is_taken)) continue;
    all.insert(std::ranges::count(i.seeded, id) != 0 ? all.begin() : all.end(), *m);
  }
  return all;
}

void keep_for_promotion(transaction& tx, instance i, std::vector<attached_volume> volumes,
                        member_id gone, member_id stand_in) {
  for (auto& v : volumes) {
    // A shared volume is only in replicas from the time before it was shared.
    if (v.is_shared && !replica_on(tx, v.row.head.id, stand_in)) continue;
    v.row.owner = stand_in;
    v.row.config[kept_for_key] = std::to_string(i.head.id.value);
    tx.put(v.row);
  }
  for (auto& stored : tx.all<backup>(project_id{i.head.id.value})) {
    if (stored.stored_on) continue;
    stored.stored_on = gone;
    tx.put(stored);
  }
  i.owner = stand_in;
  i.claims.clear();
  i.status = instance_status::error;
  apply_move_event(i, move_event::abandoned);
  tx.put(i);
}

}  // namespace

status check_instances_can_be_kept(const state_view& s, member_id gone) {
  if (!supports(s, feature::keep_replicated_instances)) return ok();
  for (const auto& i : s.referring<instance>(by_id(table::member, gone))) {
    if (!surviving_replica_members(s, i, gone).empty()) continue;
    for (const auto& v : volumes_of(s, i))
      for (const auto id : i.holders)
        if (const auto m = s.row<member>({}, {id.value});
            m && id != gone && has_volume_with_same_name(s, v.row, id))
          return fail(errc::conflict,
                      "The replica of instance " + in_quotes(i.name) + " in project " +
                          in_quotes(project_name(s, i.head.project)) +
                          " would be lost, because its member " + in_quotes(m->name) +
                          " has another storage volume named " + in_quotes(v.row.name) +
                          " in pool " + in_quotes(v.pool) + ". Rename that volume, and try again");
  }
  return ok();
}

std::string keep_replicated_instances(transaction& tx, const member& gone) {
  std::string kept;
  if (!supports(tx.level(), feature::keep_replicated_instances)) return kept;
  for (const auto& i : tx.referring<instance>(by_id(table::member, gone.id()))) {
    const auto members = surviving_replica_members(tx, i, gone.id());
    if (members.empty()) continue;
    keep_for_promotion(tx, i, awaits_promotion(i) ? kept_volumes_of(tx, i) : volumes_of(tx, i),
                       gone.id(), members.front().id());
    std::string names;
    for (const auto& m : members) names += (names.empty() ? "" : ", ") + m.name;
    const auto in = project_name(tx, i.head.project);
    const bool is_complete = std::ranges::count(i.seeded, members.front().id()) != 0;
    raise(
        tx,
        {warning_type::promotion_awaited,
         {},
         key_of(i),
         "Its server, " + gone.name + ", was removed or replaced. " +
             (is_complete ? "The replicas on " + names + " are kept"
                          : "No sync had completed, but " + names + " may have an older replica") +
             ": see \"muster replica list\" and \"muster replica promote\". If that server joins "
             "again with its disk, \"incus admin recover\" on it restores the newest files",
         severity::high});
    kept += (kept.empty() ? "" : ", ") + in + "/" + i.name;
  }
  if (supports(tx.level(), feature::volume_replicas))
    for (const auto& v : tx.referring<volume>(by_id(table::member, gone.id())))
      keep_volume_for_promotion(tx, v, gone.id(),
                                "Its server, " + gone.name + ", was removed or replaced.");
  return kept;
}

void keep_adopted_instance(transaction& tx, const instance& i, member_id on,
                           const std::vector<object_id>& in_replica, const std::string& cause) {
  auto volumes = volumes_of(tx, i);
  std::erase_if(volumes, [&](const attached_volume& v) {
    const bool has_own_files =
        v.row.owner == on && !std::ranges::contains(in_replica, v.row.head.id);
    return has_own_files || has_lost_files(tx, v.row);
  });
  keep_for_promotion(tx, i, std::move(volumes), {}, on);
  raise(tx,
        {warning_type::promotion_awaited,
         {},
         key_of(i),
         cause + " The replica is on " + tx.row<member>({}, {on.value}).value_or(member{}).name +
             ": see \"muster replica list\" and \"muster replica promote\"",
         severity::high});
}

void pass_replicas_on(transaction& tx, member_id replaced, member_id successor) {
  for (auto& i : tx.all<instance>()) {
    if (std::ranges::count(i.holders, replaced) == 0) continue;
    const bool stands_in = i.owner == replaced;
    for (auto& v : stands_in ? kept_volumes_of(tx, i) : std::vector<attached_volume>{}) {
      v.row.owner = successor;
      tx.put(v.row);
    }
    if (stands_in) i.owner = successor;
    std::ranges::replace(i.holders, replaced, successor);
    std::erase(i.seeded, replaced);
    tx.put(i);
  }
  for (auto& v : tx.all<volume>()) {
    auto replica = replica_on(tx, v.head.id, replaced);
    if (!replica) continue;
    tx.erase(key_of(*replica));
    replica->head.id = {successor.value};
    replica->stands_in = replica->stands_in && v.owner == replaced;
    tx.add(*replica);
    if (!replica->stands_in) continue;
    v.owner = successor;
    tx.put(v);
  }
}

}  // namespace muster::state

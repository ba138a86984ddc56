#include "actors/state/commands/moved_volumes.hpp"

#include "actors/state/lifecycle.hpp"
#include "actors/state/references/volume_replicas.hpp"
#include "schemas/attached_volumes.hpp"
#include "schemas/features.hpp"
#include "schemas/shared_pools.hpp"

namespace muster::state {

namespace {

/// Replaces the uuid of a volume or volume snapshot with the name that its directory has on the
/// target member. Returns false if `directories` has no entry for it.
template <class Row>
bool set_target_uuid(Row& row, const string_map& directories) {
  const auto at = directories.find(row.uuid);
  if (at == directories.end()) return false;
  row.uuid = at->second;
  return true;
}

/// Plans the move of one volume.
/// @param next receives the new records of the volume and its snapshots
status plan_volume(const transaction& tx, const attached_volume& v, member_id to,
                   const string_map& directories, bool must_go, std::vector<object>& next) {
  const auto its = "its storage volume \"" + v.row.name + "\" ";
  // The other users of a volume in a replica are on the lost member, and cannot use it there.
  const bool is_rescued = must_go && directories.contains(v.row.uuid) &&
                          !is_shared_pool(tx, v.pool) && supports(tx, feature::volume_replicas);
  if (v.is_shared && !is_rescued)
    return fail(errc::changed, its + "is now also attached to another instance");
  auto row = v.row;
  if (!set_target_uuid(row, directories))
    return fail(errc::changed, its + "was attached or restored in the meantime");
  row.owner = to;
  row.config.erase(kept_for_key);
  for (auto& one : tx.all<volume_snapshot>(project_id{row.head.id.value})) {
    if (!set_target_uuid(one, directories))
      return fail(errc::changed, its + "got the snapshot \"" + one.name + "\" in the meantime");
    next.emplace_back(std::move(one));
  }
  next.emplace_back(std::move(row));
  return ok();
}

}  // namespace

status move_volumes_with_instance(transaction& tx, const requestor& who, const instance& i,
                                  member_id to, const string_map& directories, bool must_go) {
  if (!supports(tx.level(), feature::volumes_move_with_instance)) return ok();
  std::vector<object> next;
  for (const auto& v : volumes_of(tx, i)) {
    const bool is_taken = to != i.owner && has_volume_with_same_name(tx, v.row, to);
    if (is_taken && !must_go && !instance_owning(tx, v.row) && !directories.contains(v.row.uuid))
      continue;
    if (is_taken)
      return fail(errc::conflict,
                  "the target member has another storage volume \"" + v.row.name + "\": rename it");
    MUSTER_TRY(plan_volume(tx, v, to, directories, must_go, next));
  }
  for (auto& row : next) {
    tx.put(row);
    const auto* moved = std::get_if<volume>(&row);
    if (!moved) continue;
    forget_replica_on_owner(tx, *moved);
    emit_for(tx, who, row, "updated");
  }
  return ok();
}

}  // namespace muster::state

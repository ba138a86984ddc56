#include "actors/state/references/volume_replicas.hpp"

#include "actors/state/commands/file_positions.hpp"
#include "actors/state/handlers.hpp"
#include "actors/state/lifecycle.hpp"
#include "actors/state/spreads/warnings.hpp"
#include "actors/state/volumes.hpp"
#include "schemas/basic/quotes.hpp"
#include "schemas/file_positions.hpp"
#include "schemas/intent.hpp"
#include "schemas/problems/warning_types.hpp"
#include "schemas/row_scopes.hpp"
#include "schemas/volume_replicas.hpp"

namespace muster::state {

namespace {

status check_promotion(const state_view& s, const volume& v, const promote_volume& b) {
  const auto owner = s.row<member>({}, {v.owner.value}).value_or(member{});
  const bool is_owner_down =
      is_lost(owner) ||
      s.row<member_standing>({}, owner.head.id).value_or(member_standing{}).is_offline;
  if (v.head.modified != b.expected || !b.uuids.contains(v.uuid) ||
      !replica_on(s, v.head.id, b.owner) || !s.row<storage_pool>({}, b.pool))
    return fail(errc::changed, "the volume or its replica was changed in the meantime: try again");
  const bool has_no_files = awaits_promotion(s, v) || has_lost_files(s, v);
  if (!has_no_files && !is_owner_down && check_not_held(s, v))
    return fail(errc::bad_request, "its cluster member " + owner.name +
                                       " is not offline. Use \"incus storage volume move\", which "
                                       "loses no data");
  if (const auto users = users_that_run(s, v, {}); !has_no_files && !users.empty())
    return fail(errc::bad_request,
                "the instance " + in_quotes(name_of(*s.get(users.front()))) +
                    " may still write to the volume on " + owner.name +
                    ". If that server is lost for good, first run \"incus cluster remove --force " +
                    owner.name + "\"");
  auto next = v;
  next.pool = b.pool;
  if (!is_name_taken(s, next, b.owner)) return ok();
  return fail(errc::conflict, "the member with the replica has another volume named " +
                                  in_quotes(v.name) + ": rename one of the two");
}

}  // namespace

outcome handle(transaction& tx, const requestor&, const note_volume_replica& b) {
  auto replica = replica_on(tx, b.of, b.on);
  if (!replica) return refuse(errc::not_found, "That member has no replica of the volume");
  if (b.is_dropped && replica->stands_in)
    return refuse(errc::bad_request,
                  "Only replicas of the volume are left: promote a replica, or delete the volume");
  replica->kept_ms = b.kept_ms;
  if (b.is_dropped)
    tx.erase(key_of(*replica));
  else
    tx.put(*replica);
  return done(b.of);
}

outcome handle(transaction& tx, const requestor& who, const promote_volume& b) {
  auto v = b.key.where == table::volume ? tx.row<volume>(b.key.project, b.key.id) : std::nullopt;
  if (!v) return refuse(errc::not_found, "Storage volume not found");
  if (auto may = check_promotion(tx, *v, b); !may) return refuse(may.error());
  for (auto& snapshot : tx.all<volume_snapshot>(within(*v))) {
    snapshot.uuid = value_in(b.uuids, snapshot.uuid);
    if (snapshot.uuid.empty()) {
      emit_for(tx, who, snapshot, "deleted");
      tx.erase(key_of(snapshot));
    } else {
      tx.put(snapshot);
    }
  }
  if (auto former = replica_on(tx, v->head.id, v->owner); former && former->stands_in) {
    former->stands_in = false;
    tx.put(*former);
  }
  v->uuid = b.uuids.at(v->uuid);
  v->owner = b.owner;
  v->pool = b.pool;
  tx.put(*v);
  forget_replica_on_owner(tx, *v);
  settle(tx, warning_type::volume_promotion_awaited, {}, b.key);
  forget_file_fault(tx, *v);
  emit_for(tx, who, *v, "updated");
  return done(b.key.id);
}

}  // namespace muster::state

#include "actors/replicas/inherited_replicas.hpp"

#include "actors/replicas/calls.hpp"
#include "schemas/basic/wall_clock.hpp"
#include "schemas/features.hpp"
#include "schemas/file_positions.hpp"
#include "schemas/relations/identities.hpp"
#include "schemas/replica_policy.hpp"
#include "schemas/volume_replicas.hpp"
#include "storage/instances/replica_records.hpp"
#include "storage/instances/replica_store.hpp"
#include "storage/owners/pool_mark.hpp"

#include <algorithm>

namespace muster::replicas {

namespace {

std::optional<instance> instance_of_sync(const state_view& s, object_id id,
                                         const instances::sync_manifest& sync) {
  for (auto& i : s.referring<instance>(by_id(table::instance, id)))
    if (i.uuid == sync.instance) return std::move(i);
  return std::nullopt;
}

status offer_to_owner(const context& ctx, const state_view& s, const instance& i,
                      const instances::sync_manifest& sync) {
  const auto owner = s.row<member>({}, {i.owner.value});
  if (!owner || !ctx.online().contains(i.owner) || i.owner == ctx.server().self())
    return fail(errc::unavailable, "the instance's member cannot compare the replica");
  const calls::compare_replica request{rpc::ref_of(i), sync.of.generation, sync.of.tree,
                                       sync.number,
                                       wall_ms() - std::min(wall_ms(), sync.received_ms)};
  return ctx.peers().call(internal_caller("replica"), *owner, request,
                          {.timeout = std::chrono::seconds(10)});
}

bool has_own_files(const state_view& s, const instance& i) {
  return i.status != instance_status::error && i.status != instance_status::creating &&
         check_nothing_held(s, i).ok();
}

bool may_claim(const context& ctx, const acting_member& me,
               const instances::stored_replica& replica) {
  const auto i = instance_of_sync(*me.view, replica.instance_id, replica.sync);
  if (i && std::ranges::count(i->holders, me.self) != 0) return true;
  if (i && i->owner == me.self)  // the instance has come to this member after that sync
    return replica.sync.of.generation < i->generation && has_own_files(*me.view, *i);
  if (i) return offer_to_owner(ctx, *me.view, *i, replica.sync).ok();
  // An instance whose replicas were turned off has got a new id from its recovery.
  for (const auto& other : me.view->referring<instance>(by_uuid(replica.sync.instance)))
    if (replica.instance_id && replica_policy_of(*me.view, other).count == 0 &&
        has_own_files(*me.view, other))
      return true;
  return std::ranges::any_of(replica.sync.volumes, [&](const instances::synced_volume& v) {
    return replica_on(*me.view, {v.id}, me.self).has_value();
  });
}

}  // namespace

void claim_inherited_replicas(const context& ctx) {
  const auto& data_dir = ctx.server().data_dir();
  const auto me = ctx.server().acting();
  if (!me || !supports(*me->view, feature::surviving_disks)) return;
  for (const auto& replica :
       instances::find_stored_replicas(data_dir, storage::own_pools(data_dir)))
    if (replica.sync.cluster == me->cluster && !instances::is_own_store(data_dir, replica.store) &&
        may_claim(ctx, *me, replica))
      warn_on_error(
          instances::claim_store(data_dir, replica.store, me->cluster, replica.sync.instance),
          "Failed to take over the replica in " + replica.store);
}

status check_replica_is_obsolete(const context& ctx, const state_view& s, object_id id,
                                 const std::string& store) {
  const auto sync = instances::load_sync_manifest(store, instances::manifest_name);
  if (!sync || !supports(s, feature::surviving_disks)) return ok();
  const auto i = instance_of_sync(s, id, *sync);
  const bool has_other_record = !i && !s.referring<instance>(by_id(table::instance, id)).empty();
  if (has_other_record || id.value >= s.only<counters>().value_or(counters{}).next_object) {
    MUSTER_TRY(instances::disclaim_store(store));
    return fail(errc::refused, "the cluster's records are from before the instance was created");
  }
  if (!i || replica_policy_of(s, *i).count == 0) return ok();  // a user has given the replica up
  if (i->owner == ctx.server().self() && sync->of.generation <= i->generation) return ok();
  return offer_to_owner(ctx, s, *i, *sync);
}

}  // namespace muster::replicas

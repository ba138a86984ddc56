#include "actors/replicas/volume_replicas.hpp"

#include "actors/host/process/box_client.hpp"
#include "actors/replicas/inherited_replicas.hpp"
#include "schemas/basic/fault_point.hpp"
#include "schemas/basic/quotes.hpp"
#include "schemas/features.hpp"
#include "schemas/file_positions.hpp"
#include "schemas/relations/identities.hpp"
#include "schemas/row_scopes.hpp"
#include "schemas/volume_replicas.hpp"
#include "storage/instances/replica_claims.hpp"
#include "storage/instances/replica_records.hpp"
#include "storage/instances/replica_store.hpp"
#include "storage/instances/trash.hpp"
#include "storage/owners/pool_mark.hpp"
#include "storage/threads/resource_lock.hpp"

#include <algorithm>
#include <filesystem>
#include <unistd.h>

namespace muster::replicas {

namespace {

/// Includes the replay of a mirror's journal.
constexpr std::chrono::minutes kept_volume_timeout{60};

/// A directory on this member that holds a replica of a volume.
struct volume_copy {
  std::string pool;
  std::string store;
  instances::sync_manifest sync;
  bool is_kept = false;  ///< false if `store` is the replica of an instance

  [[nodiscard]] bool is_complete() const {
    return !is_kept || ::access((store + instances::kept_volume_part).c_str(), F_OK) == 0;
  }
  /// Returns the uuid that the volume has after the promotion of this kept volume.
  [[nodiscard]] std::string promoted_uuid() const {
    return instances::uuids_after_failover(sync).at(sync.volumes.front().uuid);
  }
};
using copies_by_volume = std::map<std::uint64_t, std::vector<volume_copy>>;

/// Lists the replicas of volumes in this member's pools, the newest of each volume first.
copies_by_volume find_volume_copies(const std::string& data_dir, const std::string& cluster) {
  copies_by_volume all;
  std::error_code none;
  // A volume that is being detached is in the instance's replica until it is in its own directory.
  for (const bool is_kept : {false, true})
    for (const auto& pool : storage::own_pools(data_dir))
      for (const auto& entry : std::filesystem::directory_iterator(
               instances::replicas_directory(data_dir, pool), none)) {
        if (instances::is_kept_volume_store(entry.path().filename()) != is_kept) continue;
        const auto sync = instances::load_sync_manifest(entry.path(), instances::manifest_name);
        if (!sync || sync->volumes.empty() ||
            !instances::is_own_store(data_dir, entry.path(), cluster))
          continue;
        for (const auto& v : sync->volumes)
          all[v.id].push_back({pool, entry.path(), *sync, is_kept});
      }
  for (auto& [id, copies] : all)
    std::ranges::stable_sort(copies, std::greater{}, [](const volume_copy& one) {
      return std::pair(one.is_complete(), one.sync.received_ms);
    });
  return all;
}

storage::resource_lock lock_volume_replica(std::uint64_t volume, clock::time_point deadline) {
  return {storage::lock_kind::replica_store, std::to_string(volume), deadline};
}

status discard_kept_volume(const context& ctx, const volume_copy& copy) {
  ctx.log("info", "Moving the replica in " + copy.store + " to the trash");
  return instances::move_to_pool_trash(ctx.server().data_dir(), copy.pool, copy.store);
}

status finish_promotion(const context& ctx, const volume_copy& copy) {
  MUSTER_TRY(
      box::run(box::promote_kept_volume{copy.store, ctx.server().data_dir()}, kept_volume_timeout));
  return discard_kept_volume(ctx, copy);
}

enum class copy_step : std::uint8_t { none, record_age, finish_promotion, discard };

copy_step step_for(const state_view& s, member_id self, std::uint64_t id,
                   const std::vector<volume_copy>& copies, const volume_copy& copy) {
  if (!copy.is_kept) return copy_step::none;
  const auto v = volume_with_id(s, id);
  if (v && v->owner == self && v->uuid == copy.promoted_uuid()) return copy_step::finish_promotion;
  const auto record = v ? replica_on(s, v->head.id, self) : std::nullopt;
  if (!record) return copy_step::discard;
  // An incomplete directory is still being filled from the instance's replica.
  if (!copy.is_complete()) return copy_step::none;
  const auto& newest = copies.front();
  if (&copy != &newest)
    return newest.sync.number == copy.sync.number ? copy_step::none : copy_step::discard;
  return record->kept_ms == copy.sync.received_ms ? copy_step::none : copy_step::record_age;
}

status maintain_copies(const context& ctx, std::uint64_t id, const std::string& cluster) {
  const auto alone = lock_volume_replica(id, clock::now());
  // A promotion is under way, or the local records may be stale: a later pass tries again.
  const auto me = alone && ctx.server().wait_readable() ? ctx.server().acting() : std::nullopt;
  if (!me) return ok();
  const auto copies = find_volume_copies(ctx.server().data_dir(), cluster)[id];
  for (const auto& copy : copies) {
    const auto step = step_for(*me->view, me->self, id, copies, copy);
    if (step == copy_step::discard) MUSTER_TRY(discard_kept_volume(ctx, copy));
    if (step == copy_step::finish_promotion) MUSTER_TRY(finish_promotion(ctx, copy));
    if (step == copy_step::record_age)
      MUSTER_TRY(ctx.submit(internal_caller("replica"),
                            note_volume_replica{{id}, me->self, copy.sync.received_ms}));
  }
  return ok();
}

/// Deletes the records of this member's replicas that are in none of its pools. Does nothing while
/// a pool is unavailable, because that pool may have them.
void report_missing_copies(const context& ctx, const acting_member& me,
                           const copies_by_volume& found) {
  const auto is_available = [&](const storage_pool& pool) {
    return ctx.drivers().store->check_pool(pool.name).ok();
  };
  for (const auto& record : me.view->all<volume_replica>()) {
    const object_id of{record.head.project.value};
    if (record.on() != me.self || record.stands_in || found.contains(of.value)) continue;
    if (!std::ranges::all_of(me.view->all<storage_pool>(), is_available)) return;
    ignore_error(ctx.submit(internal_caller("replica"), note_volume_replica{of, me.self, 0, true}),
                 "the next maintenance reports the replica again");
  }
}

/// Marks the replicas of the volumes that were detached from the instance after the last change of
/// their records. The records have lost that time, so a later sync would discard the later writes.
status mark_later_detached_volumes(const context& ctx, const instance& i,
                                   const std::string& cluster) {
  const auto s = ctx.server().local_view();
  const auto attached = volumes_of(*s, i);
  for (const auto& [id, copies] : find_volume_copies(ctx.server().data_dir(), cluster)) {
    const auto v = volume_with_id(*s, id);
    if (!v || !check_not_held(*s, *v)) continue;  // a held volume waits for its replica
    const bool is_attached = std::ranges::any_of(
        attached, [&](const attached_volume& one) { return one.row.head.id == v->head.id; });
    for (const auto& copy : copies)
      if (copy.is_kept && copy.sync.instance == i.uuid &&
          (is_attached || copy.sync.received_ms > v->head.modified_ms))
        MUSTER_TRY(instances::mark_forgotten(copy.store));
  }
  return ok();
}

/// Stores the records of the volumes that have left the replica in `store` since the sync `before`
/// beside their files.
void pass_records_to_kept_volumes(const std::string& store,
                                  const instances::sync_manifest& before) {
  for (const auto& v : before.volumes)
    if (const auto kept = instances::kept_volume_store(store, v.id, before);
        ::access(kept.c_str(), F_OK) == 0)
      warn_on_error(instances::copy_volume_records(store, {v.id}, kept),
                    "Failed to store the records of the volume replica in " + kept);
}

}  // namespace

std::optional<volume> volume_with_id(const state_view& s, std::uint64_t id) {
  for (const auto& in : s.all<project>())
    if (auto v = s.row<volume>({in.head.id.value}, {id})) return v;
  return std::nullopt;
}

status set_volume_aside(const std::string& store, const instances::sync_manifest& sync,
                        std::uint64_t volume) {
  MUSTER_TRY(box::run(box::detach_volumes{store, {std::to_string(volume)}}, kept_volume_timeout));
  const auto kept = instances::kept_volume_store(store, volume, sync);
  if (::access(kept.c_str(), F_OK) != 0) return ok();  // the replica had no files of the volume
  pass_records_to_kept_volumes(store, sync);
  return instances::mark_forgotten(kept);
}

void record_kept_volumes(const context& ctx, const std::string& store,
                         const instances::sync_manifest& before) {
  pass_records_to_kept_volumes(store, before);
  for (const auto& v : before.volumes)
    if (::access(instances::kept_volume_store(store, v.id, before).c_str(), F_OK) == 0)
      ignore_error(maintain_copies(ctx, v.id, before.cluster), "the maintenance tries again");
}

status recover_as_new_volume(const context& ctx, const caller& by,
                             const instances::stored_replica& kept, volume v) {
  const auto alone =
      lock_volume_replica(kept.sync.volumes.front().id, clock::now() + storage::brief_lock_timeout);
  MUSTER_TRY(alone);
  MUSTER_TRY(instances::mark_forgotten(kept.store));
  const volume_copy copy{kept.pool, kept.store, kept.sync, true};
  const auto all = ctx.server().local_view()->all<volume>();
  // This sync was promoted on another member, or an earlier attempt was interrupted.
  if (const auto same = std::ranges::find(all, copy.promoted_uuid(), &volume::uuid);
      same != all.end())
    return same->owner == ctx.server().self()
               ? finish_promotion(ctx, copy)
               : fail(errc::conflict, "the storage volume " + in_quotes(same->name) +
                                          " has continued from the same sync on another member. "
                                          "Delete " +
                                          kept.store + " if you do not need it");
  const auto uuids = instances::uuids_after_failover(kept.sync);
  std::vector<object> snapshots;
  for (const auto& row : kept.records->kept) {
    auto one = std::get<volume_snapshot>(row);
    one.uuid = value_in(uuids, one.uuid);
    one.head = head_of_copy(one);
    one.home = v.head.project;
    if (!one.uuid.empty()) snapshots.emplace_back(std::move(one));
  }
  v.uuid = copy.promoted_uuid();
  MUSTER_TRY(
      ctx.submit(by, remake_object{{table::volume, v.head.project, {}}, {}, v, true, snapshots}));
  fault_point("volume_recovery.after_record");
  return finish_promotion(ctx, copy);
}

status keep_detached_volumes(const context& ctx, const state_view& s, const std::string& store,
                             const std::vector<attached_volume>& attached) {
  const auto sync = instances::load_sync_manifest(store, instances::manifest_name);
  box::detach_volumes request{store};
  for (const auto& v : sync ? sync->volumes : std::vector<instances::synced_volume>{})
    if (replica_on(s, {v.id}, ctx.server().self()) &&
        std::ranges::none_of(attached,
                             [&](const auto& one) { return one.row.head.id.value == v.id; }))
      request.ids.push_back(std::to_string(v.id));
  if (request.ids.empty()) return ok();
  MUSTER_TRY(box::run(request, kept_volume_timeout));
  pass_records_to_kept_volumes(store, *sync);
  return ok();
}

status keep_forgotten_volumes(const context& ctx, const instance& i, const std::string& store,
                              bool is_newer) {
  const auto& data_dir = ctx.server().data_dir();
  const auto sync = instances::load_sync_manifest(store, instances::manifest_name);
  const auto claim = instances::claim_name(store, i.uuid);
  if (!sync || sync->instance != i.uuid || !instances::has_replica_claim(data_dir, claim, 0))
    return ok();
  if (is_newer) MUSTER_TRY(mark_later_detached_volumes(ctx, i, sync->cluster));
  for (const auto& v : sync->volumes) {
    if (!is_newer && instances::has_replica_claim(data_dir, claim, v.id)) continue;
    MUSTER_TRY(ctx.server().wait_readable());
    const auto s = ctx.server().local_view();
    const auto row = volume_with_id(*s, v.id);
    // A held volume waits for its replica. Any other volume would overwrite the later writes.
    const bool is_expected = replica_on(*s, {v.id}, ctx.server().self()) &&
                             (!is_newer || (row && !check_not_held(*s, *row)));
    if (is_expected ||
        std::ranges::any_of(volumes_of(*s, s->row<instance>(i.head.project, i.head.id).value_or(i)),
                            [&](const auto& one) { return one.row.head.id.value == v.id; }))
      continue;
    MUSTER_TRY(set_volume_aside(store, *sync, v.id));
  }
  return ok();
}

void maintain_volume_replicas(const context& ctx) {
  const auto me = ctx.server().acting();
  if (!me) return;
  const auto found = find_volume_copies(ctx.server().data_dir(), me->cluster);
  for (const auto& [id, copies] : found) {
    if (const auto v = copies.front().is_kept ? volume_with_id(*me->view, id) : std::nullopt)
      ignore_error(instances::store_replica_records(*me->view, *v, copies.front().store),
                   "the next maintenance tries again, and a full disk has its own problem");
    const auto has_work = [&](const volume_copy& copy) {
      return step_for(*me->view, me->self, id, copies, copy) != copy_step::none;
    };
    if (std::ranges::any_of(copies, has_work))
      warn_on_error(
          maintain_copies(ctx, id, me->cluster),
          "Failed to maintain the replica of the volume with the id " + std::to_string(id));
  }
  report_missing_copies(ctx, *me, found);
}

status promote_volume_replica(const context& ctx, const caller& by, const row_key& of) {
  const auto alone = lock_volume_replica(of.id.value, clock::now() + storage::brief_lock_timeout);
  MUSTER_TRY(alone);
  const auto read = ctx.server().read(node::freshness::strict);
  MUSTER_TRY(read);
  const auto& s = *read->state;
  const auto v = s.row<volume>(of.project, of.id);
  if (!v) return fail(errc::not_found, "Storage volume not found");
  claim_inherited_replicas(ctx);
  const auto find_newest = [&]() -> result<volume_copy> {
    const auto cluster_uuid = s.only<cluster>().value_or(cluster{}).uuid;
    const auto copies = find_volume_copies(ctx.server().data_dir(), cluster_uuid)[of.id.value];
    if (!copies.empty() && copies.front().is_complete()) return copies.front();
    return fail(errc::not_found,
                "the replica is in none of the available storage pools of " + ctx.server().name());
  };
  auto copy = find_newest();
  MUSTER_TRY(copy);
  if (!copy->is_kept) {
    MUSTER_TRY(box::run(box::detach_volumes{copy->store, {std::to_string(of.id.value)}},
                        kept_volume_timeout));
    copy = find_newest();
    MUSTER_TRY(copy);
  }
  MUSTER_TRY(ctx.drivers().store->check_pool(copy->pool));
  promote_volume command{of, v->head.modified, ctx.server().self(),
                         s.find(table::storage_pool, {}, copy->pool).value_or(object_id{}),
                         instances::uuids_after_failover(copy->sync)};
  command.uuids[v->uuid] = copy->promoted_uuid();
  MUSTER_TRY(ctx.submit(by, std::move(command)));
  fault_point("volume_promotion.after_record");
  return finish_promotion(ctx, *copy);
}

}  // namespace muster::replicas

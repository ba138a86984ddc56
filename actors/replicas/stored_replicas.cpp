#include "actors/replicas/stored_replicas.hpp"

#include "actors/host/process/box_client.hpp"
#include "actors/instances/recovery/file_comparison.hpp"
#include "actors/instances/recovery/recovery_lock.hpp"
#include "actors/pools/volumes/volume_files.hpp"
#include "actors/replicas/base_images.hpp"
#include "actors/replicas/inherited_replicas.hpp"
#include "actors/replicas/replica_tracker.hpp"
#include "actors/replicas/sync_space.hpp"
#include "actors/replicas/volume_replicas.hpp"
#include "schemas/basic/fault_point.hpp"
#include "schemas/basic/wall_clock.hpp"
#include "schemas/expanded.hpp"
#include "schemas/features.hpp"
#include "schemas/file_positions.hpp"
#include "schemas/intent.hpp"
#include "schemas/replica_policy.hpp"
#include "storage/data_layout.hpp"
#include "storage/disk/disk_room.hpp"
#include "storage/driver_pools/volume_pools.hpp"
#include "storage/driver_volumes/volumes.hpp"
#include "storage/images/image_files.hpp"
#include "storage/instances/confirmations.hpp"
#include "storage/instances/former_files.hpp"
#include "storage/instances/replica_claims.hpp"
#include "storage/instances/replica_records.hpp"
#include "storage/instances/replica_store.hpp"
#include "storage/instances/stream_plan.hpp"
#include "storage/instances/trash.hpp"
#include "storage/owners/pool_mark.hpp"
#include "storage/sizes/counted_folder.hpp"

#include <algorithm>
#include <ctime>
#include <filesystem>
#include <sys/stat.h>
#include <unistd.h>

namespace muster::replicas {

namespace {

using namespace std::chrono_literals;
constexpr auto sync_idle_timeout = 2min;
/// The longest time for reading a whole plain-directory replica (mirror), or replaying its journal.
constexpr auto mirror_time_max = 60min;

/// Returns the timeout for opening a replica, which grows with its volumes and snapshots. A fixed
/// long timeout would delay the failover to the next replica when storage hangs.
std::chrono::seconds open_timeout(const instances::sync_manifest& of) {
  const auto parts = 2 + of.volumes.size() + instances::snapshots_in(of).size();
  return std::min<std::chrono::seconds>(30s * static_cast<std::int64_t>(parts), 10min);
}

struct found_store {
  std::string pool;
  std::string dir;
};

/// Finds the directory (store) of an instance's replica. If several pools have such a directory,
/// prefers the pool of the instance's root disk.
std::optional<found_store> find_store(const context& ctx, object_id id) {
  const auto& data_dir = ctx.server().data_dir();
  const auto s = ctx.server().local_view();
  const auto rows = s->referring<instance>(by_id(table::instance, id));
  const auto named = rows.empty() ? std::string{} : root_pool_of(expand(*s, rows[0]).devices);
  const auto store_in = [&](const std::string& pool) -> std::optional<found_store> {
    auto directory = instances::replica_store(data_dir, pool, id);
    if (::access(directory.c_str(), F_OK) != 0) return std::nullopt;
    return found_store{pool, std::move(directory)};
  };
  if (!named.empty() && storage::is_own_pool(data_dir, named))
    if (auto found = store_in(named)) return found;
  for (const auto& pool : storage::own_pools(data_dir))
    if (auto found = store_in(pool)) return found;
  return std::nullopt;
}

/// Returns the directory that receives the instance's syncs.
result<std::string> store_for(const context& ctx, const instance& i, const std::string& pool) {
  const auto& data_dir = ctx.server().data_dir();
  if (!storage::is_own_pool(data_dir, pool))
    return fail(errc::unavailable, "the storage pool \"" + pool + "\" is not on this member");
  MUSTER_TRY(ctx.drivers().store->check_pool(pool));
  MUSTER_TRY(storage::check_room(paths::pool(data_dir, pool), 0));
  const auto store = instances::replica_store(data_dir, pool, i.head.id);
  const auto info = ctx.server().local_view()->only<cluster>().value_or(cluster{});
  MUSTER_TRY(instances::claim_store(data_dir, store, info.uuid, i.uuid));
  std::vector<std::uint64_t> attached;
  for (const auto& v : volumes_of(*ctx.server().local_view(), i))
    attached.push_back(v.row.head.id.value);
  MUSTER_TRY(
      instances::note_replica_claim(data_dir, instances::claim_name(store, i.uuid), attached));
  return store;
}

bool is_replica_member(const instance& i, member_id self) {
  return std::find(i.holders.begin(), i.holders.end(), self) != i.holders.end();
}

/// Returns the replica that this member can make from its files from before the instance's last
/// move. After a failover, the former files have writes that the instance has gone on without.
std::optional<instances::sync_manifest> replica_from_before_move(const context& ctx,
                                                                 const instance& i,
                                                                 const found_store& store) {
  if (!is_replica_member(i, ctx.server().self()) || !i.seeded.empty() ||
      std::ranges::contains(i.lost, i.generation - 1))
    return std::nullopt;
  auto former = instances::former_replica(
      store.dir, instances::container_directory(ctx.server().data_dir(), i.head.id),
      !has_subvolume_syncs(*ctx.server().local_view(), store.pool));
  if (!former || former->instance != i.uuid || former->of.generation + 1 != i.generation)
    return std::nullopt;
  return former;
}

/// Returns the fingerprint of the replica's base image. An owner that runs an older release does
/// not send the fingerprint, which is then taken from the instance's record.
std::string base_image_of(const context& ctx, object_id id, const instances::sync_manifest& sync) {
  if (!sync.image.empty() || sync.layout != "overlay") return sync.image;
  const auto rows = ctx.server().local_view()->referring<instance>(by_id(table::instance, id));
  return rows.empty() ? std::string{} : rows.front().image_fingerprint;
}

bool has_base_image(const std::string& data_dir, const std::string& pool,
                    const std::string& image) {
  return image.empty() ||
         ::access(instances::unpacked_directory(data_dir, pool, image).c_str(), F_OK) == 0 ||
         ::access(storage::image_path(data_dir, image).c_str(), F_OK) == 0;
}

calls::replica_description description_of(const context& ctx, object_id id, const std::string& pool,
                                          const instances::sync_manifest& sync,
                                          std::uint64_t at_ms) {
  const auto now = wall_ms();
  calls::replica_description d{true, sync.of.generation, sync.of.tree, sync.number,
                               now - std::min(now, at_ms)};
  for (const auto& v : sync.volumes) d.volumes[v.uuid] = std::to_string(v.id);
  d.image = base_image_of(ctx, id, sync);
  d.lacks_image = !has_base_image(ctx.server().data_dir(), pool, d.image);
  d.pool = pool;
  return d;
}

/// Unpacks the replica's base image, so that a failover does not wait for unpacking. Keeping only
/// the image file is not enough, because the file may be deleted as a surplus copy.
void unpack_base_image(const context& ctx, const state_view& s, const instance& i,
                       const std::string& pool) {
  auto box = instances::container_of(s, i, ctx.server().data_dir());
  box.pool = pool;
  const auto place = instances::unpacked_directory(box.data_dir, pool, box.image);
  if (::access(place.c_str(), F_OK) == 0 || !ensure_local_image(ctx, i)) return;
  if (auto there = ctx.drivers().store->provide_unpacked_image(box, i.head.id); !there)
    ctx.log("warning", "Failed to unpack the base image for the replica of instance " + i.name +
                           ": " + there.error().detail);
}

void update_replica_records(const state_view& s, const instance& i, const std::string& store) {
  if (supports(s, feature::surviving_disks))
    ignore_error(instances::store_replica_records(s, i, store),
                 "the next maintenance tries again, and a full disk has its own problem");
}

/// Stores what a promotion needs beside the replica's files.
void prepare_for_promotion(const context& ctx, const state_view& s, const instance& i,
                           const found_store& store) {
  // This must precede the update of the records, which would no longer list those volumes.
  const auto kept = keep_forgotten_volumes(ctx, i, store.dir, false);
  warn_on_error(kept, "Failed to check the volumes of the replica in " + store.dir);
  if (kept) update_replica_records(s, i, store.dir);
  unpack_base_image(ctx, s, i, store.pool);
}

/// Notes the volumes of a received sync, which this member may not have seen attached, and stores
/// the records that describe the sync.
void note_received_sync(const context& ctx, const instance& i, const found_store& store) {
  std::vector<std::uint64_t> synced;
  if (const auto sync = instances::load_sync_manifest(store.dir, instances::manifest_name))
    for (const auto& v : sync->volumes) synced.push_back(v.id);
  ignore_error(instances::note_replica_claim(ctx.server().data_dir(),
                                             instances::claim_name(store.dir, i.uuid), synced),
               "the next sync tries again, and a replica without a note stays");
  const auto s = ctx.server().local_view();
  const auto now = s->row<instance>(i.head.project, i.head.id);
  if (!now) return;
  update_replica_records(*s, *now, store.dir);  // the sync of a move can be recovered too
  if (is_replica_member(*now, ctx.server().self()) &&
      !std::ranges::contains(i.seeded, ctx.server().self()))
    unpack_base_image(ctx, *s, i, store.pool);
}

std::uint64_t wall_ms_at(clock::time_point when) {
  const auto now = wall_ms();
  return now -
         std::min(now,
                  static_cast<std::uint64_t>(
                      std::chrono::ceil<std::chrono::milliseconds>(clock::now() - when).count()));
}

/// Records the owner's confirmation of a replica that was just found complete.
void confirm_replica(const context& ctx, object_id id, const std::string& store,
                     const instances::sync_manifest& sync, clock::time_point as_of) {
  // After a reboot, the time on disk must not make the replica too old for a failover.
  std::uint64_t lag_max_ms = 3'600'000;
  const auto s = ctx.server().local_view();
  for (const auto& i : s->referring<instance>(by_id(table::instance, id)))
    lag_max_ms = std::min(lag_max_ms, replica_policy_of(*s, i).oldest_ms / 4);
  const instances::sync_number number{sync.of.generation, sync.number};
  for (const auto& stored : {store_confirmation(store, number, wall_ms_at(as_of)),
                             persist_confirmation(store, sync, wall_ms_at(as_of), lag_max_ms)})
    if (!stored)
      ctx.log("warning", "Failed to record that the replica of " + instances::container_name(id) +
                             " is current: " + stored.error().detail);
  // Last, so that a restart cannot take back a time that was already reported.
  ctx.replicas().confirm(id, {number, as_of, clock::now(), store});
}

/// Adds what a pool of a volume driver has kept of interrupted syncs, so that the owner resumes
/// them.
void add_uncommitted_parts(const std::string& store, string_map& parts) {
  for (const auto& name : instances::parts_in(store)) {
    const auto part =
        parts.contains(name) ? std::nullopt : storage::find_anchor(store + "/" + name);
    if (!part || !part->id.is_checkpoint) continue;
    auto value = part->attribute(storage::state_attribute);
    if (part->attribute(storage::source_attribute).empty()) {
      const auto token = part->pool.driver->resume_token(part->pool, part->id);
      if (!token) continue;  // the owner sends this part from its beginning
      value += " " + *token;
    }
    parts[std::string(instances::uncommitted_prefix) + name] = value;
  }
}

/// Deletes what a failed sync has written to a btrfs pool. A helper that was killed could not do
/// so. Volume drivers keep such parts, because they resume the transfer.
void free_unfinished_parts(const context& ctx, const std::string& store) {
  if (storage::volume_pool_at(store)) return;
  warn_on_error(box::run(box::drop_parts{store, {}, true}, sync_idle_timeout),
                "Failed to delete the data of a failed sync in " + store);
  ctx.replica_space().count_deleted_snapshot(store);
}

}  // namespace

calls::replica_description describe_replica(const context& ctx, object_id id, std::uint64_t still,
                                            std::chrono::milliseconds ago) {
  const auto as_of = clock::now() - ago;
  calls::replica_description d;
  const auto store = find_store(ctx, id);
  const auto sync = store ? instances::load_sync_manifest(store->dir, instances::manifest_name)
                          : result<instances::sync_manifest>(fail(errc::not_found, ""));
  const auto parts = store ? instances::complete_parts(store->dir) : string_map{};
  // Ids repeat in another cluster, and after the records were set back.
  const auto rows = ctx.server().local_view()->referring<instance>(by_id(table::instance, id));
  const bool is_of_another = sync && !rows.empty() && rows.front().uuid != sync->instance;
  if (sync && !is_of_another && (!sync->mark.empty() || parts.contains(instance_part(*sync)))) {
    if (still == sync->number) confirm_replica(ctx, id, store->dir, *sync, as_of);
    const auto last = ctx.replicas().confirmed(id, {sync->of.generation, sync->number});
    const auto at_ms = last ? wall_ms_at(last->as_of) : confirmed_at_ms(store->dir, *sync);
    d = description_of(ctx, id, store->pool, *sync, at_ms);
  }
  d.parts = parts;
  if (store) add_uncommitted_parts(store->dir, d.parts);
  d.supports_mirrors = true;
  if (store) d.mark = instances::mirror_mark(store->dir);
  d.clock_ms = wall_ms();
  return d;
}

calls::replica_description describe_former_files(const context& ctx, const instance& i) {
  const auto store = find_store(ctx, i.head.id);
  const auto former = store ? replica_from_before_move(ctx, i, *store) : std::nullopt;
  if (!former) return {};
  auto d = description_of(ctx, i.head.id, store->pool, *former, former->received_ms);
  for (const auto& part : instances::mirror_parts(*former)) d.parts[part.name] = "";
  return d;
}

bool accept_confirmation(const context& ctx, object_id id, const instances::sync_number& sync,
                         clock::time_point as_of) {
  constexpr auto verified_for = 4500ms;
  auto last = ctx.replicas().confirmed(id, sync);
  if (last && clock::now() - last->verified_at < verified_for) {
    last->as_of = std::max(last->as_of, as_of);
    ignore_error(store_confirmation(last->store, sync, wall_ms_at(last->as_of)),
                 "the next verification logs it");
    ctx.replicas().confirm(id, *std::move(last));
    return true;
  }
  const auto found = describe_replica(
      ctx, id, sync.number, std::chrono::ceil<std::chrono::milliseconds>(clock::now() - as_of));
  return found.is_complete && !found.lacks_image &&
         instances::sync_number{found.generation, found.number} == sync;
}

described_replica read_description(const calls::replica_description& said, member_id on) {
  described_replica d{{}, said.parts, said.volumes, {}, said.image, !said.lacks_image};
  if (said.is_complete) d.whole = {on, {said.generation, said.tree}, said.number, said.age_ms};
  if (said.supports_mirrors) d.mark = said.mark;
  return d;
}

status receive_replica_sync(const context& ctx, const instance& i, const std::string& pool,
                            const announced_sync& sync, const part_source& read) {
  const auto now = wall_ms();
  const auto captured_ms = now - std::min(now, sync.age_ms);
  const auto store = store_for(ctx, i, pool);
  MUSTER_TRY(store);
  const bool is_mirror = !has_subvolume_syncs(*ctx.server().local_view(), pool);
  auto bytes = sync.bytes;
  if (is_mirror && bytes != 0) {
    // The directory may already hold copied files, or files from an interrupted first sync. The
    // sync reuses them, so reserve space only for the rest.
    const auto present = measure_directories({*store});
    MUSTER_TRY(present);
    bytes -= std::min(bytes, present->front());
  }
  auto space = ctx.replica_space().reserve(ctx.server().data_dir(), *store, bytes);
  MUSTER_TRY(space);
  const auto before = instances::load_sync_manifest(*store, instances::manifest_name);
  fault_point("arrival.before_files");
  auto taken =
      box::run_from(is_mirror ? box::request(box::receive_changes{*store, captured_ms})
                              : box::receive_sync{*store, captured_ms},
                    is_mirror ? mirror_time_max : sync_idle_timeout, [&](const auto& write) {
                      return read([&](std::string_view part) {
                        const auto fits = space->consume(part.size());
                        return fits ? write(part) : fits;
                      });
                    });
  fault_point("arrival.after_files");
  if (!taken && !is_mirror) free_unfinished_parts(ctx, *store);
  if (taken && !is_mirror) ctx.replica_space().count_deleted_snapshot(*store);
  if (before) record_kept_volumes(ctx, *store, *before);
  if (taken) note_received_sync(ctx, i, {pool, *store});
  return taken;
}

result<std::string> list_replica(const context& ctx, const instance& i, const std::string& pool,
                                 const std::string& seed_request) {
  const auto store = store_for(ctx, i, pool);
  MUSTER_TRY(store);
  if (!seed_request.empty()) return list_by_helper(box::seed_snapshots{*store, seed_request});
  return list_by_helper(
      box::list_mirror{*store, instances::container_directory(ctx.server().data_dir(), i.head.id)});
}

result<std::string> list_by_helper(const box::request& command) {
  return box::output_of(command, mirror_time_max);
}

status open_replica(const context& ctx, const instance& i, std::uint64_t sync) {
  // An operator's promotion can overlap with an automatic failover. Opening the replica again
  // replaces the files that the first promotion has prepared, so they must not be in use yet.
  const auto before_creation = instances::lock_for_recovery(i.uuid);
  MUSTER_TRY(before_creation);
  const auto now = ctx.server().local_view()->row<instance>(i.head.project, i.head.id);
  if (!now || now->generation != i.generation ||
      (now->owner == ctx.server().self() && !awaits_promotion(*now)))
    return fail(errc::conflict, "the instance has already failed over, or was moved or deleted");
  const auto& data_dir = ctx.server().data_dir();
  const auto store = find_store(ctx, i.head.id);
  if (!store) return fail(errc::changed, "the replica of the instance is no longer on this member");
  const auto s = ctx.server().local_view();
  const auto newer = position_of(*s, *now).value_or(file_position{}).newer_replicas;
  MUSTER_TRY(keep_forgotten_volumes(ctx, *now, store->dir,
                                    std::ranges::contains(newer, ctx.server().self())));
  MUSTER_TRY(keep_detached_volumes(ctx, *s, store->dir, volumes_of(*s, *now)));
  const auto former = replica_from_before_move(ctx, *now, *store);
  const auto note =
      former ? *former : instances::load_sync_manifest(store->dir, instances::manifest_name);
  MUSTER_TRY(note);
  auto next = i;
  next.owner = ctx.server().self();
  ++next.generation;
  auto box = instances::container_of(*ctx.server().local_view(), next, data_dir);
  box.pool = store->pool;
  const auto directory = instances::container_directory(data_dir, i.head.id);
  MUSTER_TRY(instances::set_lost_move_aside(i, ctx.server().self(), data_dir));
  // `layout_for` creates the link to the instance's directory in the pool. That directory may still
  // hold files from before this server was reset, so check whose files they are.
  MUSTER_TRY(ctx.drivers().store->layout_for(box));
  if (const auto who = instances::load_container_identity(directory)) {
    const auto carried = i.carried == 0 ? i.generation : i.carried;
    if (who->generation < carried)
      return fail(errc::refused,
                  directory + " contains files that belong to no instance: move them away");
    MUSTER_TRY(instances::note_if_lost(data_dir, i));
    MUSTER_TRY(ctx.drivers().store->discard_outdated_files(box));
  }
  const auto how = ctx.drivers().store->layout_for(box);
  MUSTER_TRY(how);
  if (note->layout != (*how == instances::layout::copy ? "copy" : "overlay"))
    return fail(errc::refused,
                "the replica needs overlayfs, which this member's storage pool does not support");
  if (!note->mark.empty())
    return box::run(box::open_mirror{store->dir, directory, sync}, mirror_time_max);
  auto opened = box::run(box::open_sync{store->dir, directory, sync}, open_timeout(*note));
  MUSTER_TRY(opened);
  volumes::places come;
  for (const auto& [old, uuid] : uuids_after_failover(*note))
    come.push_back({data_dir, store->pool, uuid});
  return volumes::keep_waiting(come);
}

namespace {

/// Returns whether the replica's directory has changed in the last 15 minutes, which means that the
/// instance may be moving to this member.
bool is_in_use(const std::string& store) {
  constexpr std::time_t used_for_s = 900;
  struct stat about{};
  return ::stat(store.c_str(), &about) == 0 && std::time(nullptr) - about.st_mtime < used_for_s;
}

/// Returns whether this member still needs the replica directory `store` of the instance `id`.
bool is_needed(const context& ctx, const state_view& s, object_id id, member_id self,
               const std::string& store) {
  const auto rows = s.referring<instance>(by_id(table::instance, id));
  if (rows.empty()) return false;
  const auto& i = rows.front();
  if (is_in_use(store) ||
      instances::is_still_in_mirror(instances::container_directory(ctx.server().data_dir(), id)))
    return true;
  // The instance has moved to another pool: keep the old replica until a new one is complete.
  if (const auto now = find_store(ctx, id); now && now->dir != store)
    return i.seeded.empty() && !i.holders.empty();
  if (i.owner == self) return !i.holders.empty() || i.status == instance_status::creating;
  if (is_replica_member(i, self)) return true;
  const instances::former_replica_member here{replica_policy_of(s, i).count != 0,
                                              ctx.online().contains(i.owner), i.seeded.size()};
  return !instances::may_drop_replica(here);
}

/// Lets the owner compare a replica from before this daemon's start that no record asks for. After
/// a rollback, such a replica may be newer than the instance, which must then be held at once.
void compare_unassigned_replica(const context& ctx, const instance& i, const std::string& store,
                                std::uint64_t started_ms) {
  const auto sync = instances::load_sync_manifest(store, instances::manifest_name);
  if (sync && sync->received_ms < started_ms && ctx.online().contains(i.owner) &&
      ctx.server().wait_readable())
    ignore_error(check_replica_is_obsolete(ctx, *ctx.server().local_view(), i.head.id, store),
                 "the replica stays in any case, and the next maintenance asks again");
}

/// Returns whether a directory need not outlast a reset or a recovery, because it has no replica.
/// Sent snapshots stay while the instance has no other files.
bool is_leftover(const acting_member& me, object_id id, const std::string& store) {
  const auto is_without_files = [&](const instance& i) {
    return i.status == instance_status::error || has_lost_files(*me.view, i);
  };
  return instances::is_store_without_replica(store, me.cluster) &&
         std::ranges::none_of(me.view->referring<instance>(by_id(table::instance, id)),
                              is_without_files);
}

/// Moves the volumes of a promoted replica out of the replica's directory, before that directory is
/// deleted. The volumes are still there if the instance was deleted before the promotion had moved
/// its files into place.
status save_volumes(const context& ctx, const state_view& s, object_id id,
                    const std::string& store) {
  const auto opened = instances::load_sync_manifest(store, instances::opened_name);
  if (!opened) return ok();
  const auto there = uuids_after_failover(*opened);
  for (const auto& v : s.all<volume>())
    for (const auto& [old, uuid] : there)
      if (v.uuid == uuid && v.owner == ctx.server().self() && !instances::parts_in(store).empty())
        return box::run(box::promote_volumes{store, instances::container_directory(
                                                        ctx.server().data_dir(), id)},
                        open_timeout(*opened));
  return ok();
}

/// Deletes the btrfs quota groups of deleted subvolumes. Kernels before 6.11 keep these groups,
/// until there are so many that btrfs slows down.
void drop_stale_qgroups(const context& ctx, const std::string& pool, const std::string& directory) {
  constexpr auto count_time_max = 60s;
  if (::access(directory.c_str(), F_OK) != 0 || !ctx.replicas().may_drop_qgroups(pool)) return;
  const auto words = storage::forget_words(directory);
  if (!words.empty())
    ignore_error(host::run_program(words, count_time_max), "btrfs quotas may be disabled");
}

}  // namespace

void maintain_replicas(const context& ctx) {
  static const auto started_ms = wall_ms();
  claim_inherited_replicas(ctx);
  const auto& data_dir = ctx.server().data_dir();
  for (const auto& pool : storage::own_pools(data_dir)) {
    std::error_code none;
    const auto above = instances::replicas_directory(data_dir, pool);
    drop_stale_qgroups(ctx, pool, above);
    for (const auto& entry : std::filesystem::directory_iterator(above, none)) {
      const auto id = instances::container_of_name(entry.path().filename().string());
      const auto me = ctx.server().acting();
      if (!id || !me ||
          (!instances::is_own_store(data_dir, entry.path(), me->cluster) &&
           !is_leftover(*me, id, entry.path())))
        continue;
      if (is_needed(ctx, *me->view, id, me->self, entry.path())) {
        const auto rows = me->view->referring<instance>(by_id(table::instance, id));
        if (is_replica_member(rows.front(), me->self))
          prepare_for_promotion(ctx, *me->view, rows.front(), {pool, entry.path()});
        else
          compare_unassigned_replica(ctx, rows.front(), entry.path(), started_ms);
        continue;
      }
      // Check again after a linearizable read, because the local records may be stale.
      const auto now = ctx.server().wait_readable() ? ctx.server().acting() : std::nullopt;
      if (!now || is_needed(ctx, *now->view, id, now->self, entry.path()) ||
          !check_replica_is_obsolete(ctx, *now->view, id, entry.path()))
        continue;
      auto saved = save_volumes(ctx, *now->view, id, entry.path());
      if (saved) saved = keep_detached_volumes(ctx, *now->view, entry.path(), {});
      if (!saved) {
        ctx.log("warning", saved.error().detail);
        continue;
      }
      ctx.log("info", "Moving the replica in " + entry.path().string() + " to the trash");
      ctx.replicas().forget(id);
      instances::forget_confirmation(entry.path());
      if (auto moved = instances::move_to_pool_trash(data_dir, pool, entry.path()); !moved)
        ctx.log("warning", moved.error().detail);
    }
  }
  maintain_volume_replicas(ctx);
  // A pool that is not mounted may have further replicas.
  const auto mounted = storage::own_pools(data_dir);
  const auto me = ctx.server().acting();
  if (me && std::ranges::all_of(me->view->all<storage_pool>(), [&](const storage_pool& pool) {
        return std::ranges::contains(mounted, pool.name);
      }))
    instances::prune_unused_claims(data_dir);
}

}  // namespace muster::replicas

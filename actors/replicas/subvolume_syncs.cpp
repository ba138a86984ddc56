#include "actors/host/limits/pauses.hpp"
#include "actors/host/process/box_client.hpp"
#include "actors/replicas/idle_instances.hpp"
#include "actors/replicas/sync_space.hpp"
#include "actors/replicas/sync_strategies.hpp"
#include "storage/disk/disk_job.hpp"
#include "storage/disk/disk_room.hpp"
#include "storage/driver_volumes/volumes.hpp"
#include "storage/identity.hpp"
#include "storage/instances/btrfs_stream.hpp"
#include "storage/instances/replica_store.hpp"
#include "storage/instances/stream_plan.hpp"
#include "storage/instances/sync_history_files.hpp"
#include "storage/subvolumes/readonly_snapshot.hpp"
#include "storage/write_error_watch.hpp"

#include <algorithm>
#include <unistd.h>

/// The sync strategy for btrfs and for volume drivers, which takes read-only snapshots and sends
/// the differences between two snapshots.
namespace muster::replicas {

namespace {

/// Returns whether two syncs cover the same version of the instance's files, and the same
/// snapshots, volumes and base image.
bool has_same_parts(const instances::sync_manifest& one, const instances::sync_manifest& other) {
  return one.of == other.of && one.snapshots == other.snapshots && one.volumes == other.volumes &&
         one.image == other.image;
}

/// Flushes the instance's writes. Returns the time up to which nothing has changed since the last
/// sync, or nothing after a change.
std::optional<clock::time_point> unchanged_until(const context& ctx, const replication_source& r,
                                                 const change_detector& files) {
  if (files.is_quick() && files.has_changed()) return std::nullopt;
  const auto& pool = files.driver_pool();
  const auto flush =
      pool ? pool_flush{clock::now()} : flush_btrfs_pool(ctx, r.pool, !r.is_requested);
  const bool is_flushed =
      pool ? files.flush_volumes() && pool->driver->flush(*pool) : flush.has_succeeded;
  return is_flushed && !files.has_changed() ? std::optional(flush.as_of) : std::nullopt;
}

/// Reuses the snapshots of the last sync if a sync to another member has just taken them, or if
/// nothing was written since. Returns whether the snapshots were reused.
bool reuse_last_capture(const context& ctx, replication_source& r) {
  const auto last = instances::load_sync_manifest(r.store, instances::sent_name);
  if (!last || !has_same_parts(*last, r.next)) return false;
  if (r.shared->newest == last->number && r.shared->captured_at >= r.as_of) {
    r.as_of = r.shared->captured_at;
  } else {
    change_detector files(r.store, r.directory, *last);
    const auto as_of = unchanged_until(ctx, r, files);
    if (!as_of) return false;
    r.as_of = *as_of;
    if (files.is_quick())
      r.idle = std::make_shared<idle_sync>(
          idle_sync{r.pool, {last->of.generation, last->number}, std::move(files), r.records});
  }
  r.next = *last;
  return true;
}

/// Gives the sync its number, and records the number in the history of the instance's files.
status assign_number(const context& ctx, replication_source& r, const described_replica& there) {
  std::uint64_t highest = 0;
  if (there.whole && there.whole->of.generation == r.next.of.generation)
    highest = there.whole->number;
  for (const auto& name : instances::parts_in(r.store))
    if (const auto n = instances::number_of_part(name); n && n->generation == r.next.of.generation)
      highest = std::max(highest, n->number);
  const auto number = number_next_sync(ctx, r, highest);
  MUSTER_TRY(number);
  r.next.number = *number;
  const auto recorded = instances::record_sync_number(
      r.directory, r.store, *number,
      storage::volume_pool_at(r.store) ? instances::sync_durability::now
                                       : instances::sync_durability::with_snapshot);
  return r.purpose == move_sync_phase::replicas ? recorded : ok();  // see `number_next_sync`
}

/// Changes the sync snapshots in a btrfs pool, with their directory locked.
status change_btrfs_store(const std::string& store, std::function<status()> change) {
  const auto locked = [store, change = std::move(change)] {
    const auto lock = instances::container_lock::take(store);
    return lock ? change() : lock.error();
  };
  return storage::disk_job("changing the snapshots in " + store, locked).wait(snapshot_timeout);
}

status take_snapshots(const replication_source& r, bool pauses) {
  // The timeout if instance snapshots may first have to be converted to subvolumes.
  constexpr std::chrono::seconds convert_time_max{600};
  const bool has_new = std::ranges::any_of(instances::snapshots_in(r.next), [&](const auto& uuid) {
    return ::access((r.store + "/" + instances::snapshot_part(uuid)).c_str(), F_OK) != 0;
  });
  if (!has_new && r.next.volumes.empty() && !storage::volume_pool_at(r.store))
    return change_btrfs_store(r.store, [directory = r.directory, store = r.store, next = r.next] {
      const auto taken = storage::create_readonly_snapshot(directory + "/" + next.dir,
                                                           store + "/" + instance_part(next));
      return taken ? storage::write_passing_file(store + instances::sent_name, text_of(next))
                   : taken;
    });
  return box::run(box::begin_sync{r.store, r.directory, pauses, text_of(r.next)},
                  has_new ? convert_time_max : snapshot_timeout);
}

status drop_snapshots(const context& ctx, const replication_source& r,
                      const std::vector<std::string>& names) {
  if (storage::volume_pool_at(r.store))
    return box::run(box::drop_parts{r.store, names}, snapshot_timeout);
  auto dropped = change_btrfs_store(r.store, [store = r.store, names]() -> status {
    for (const auto& name : names) MUSTER_TRY(storage::drop_subvolume(store + "/" + name));
    return ok();
  });
  ctx.replica_space().count_deleted_snapshot(r.store);
  return dropped;
}

/// Takes read-only snapshots of the instance and its volumes for the next sync. A running instance
/// that has volumes is paused briefly.
status capture_state(const context& ctx, replication_source& r, const described_replica& there) {
  MUSTER_TRY(claim_store_of(ctx, r));
  const bool pauses =
      !r.next.volumes.empty() && ctx.drivers().processes->pid_of(r.row.head.id) != 0;
  // Flush in advance, so that little remains to be flushed while the instance is paused.
  if (pauses && storage::volume_pool_at(r.store))
    ignore_error(storage::write_error_watch(r.directory).sync(),
                 "the snapshot reports write errors");
  else if (pauses)
    flush_btrfs_pool(ctx, r.pool, true);
  r.idle.reset();
  MUSTER_TRY(assign_number(ctx, r, there));
  r.as_of = clock::now();
  if (auto kept = take_snapshots(r, pauses); !kept) {
    instances::resume_after_interrupted_sync(r.directory);
    return kept;
  }
  auto captured = instances::load_sync_manifest(r.store, instances::sent_name);
  MUSTER_TRY(captured);
  r.next = *std::move(captured);
  r.shared->newest = r.next.number;
  r.shared->captured_at = r.as_of;
  return ok();
}

/// Prevents the deletion of all stored sync snapshots while it is unknown which of them a replica
/// member has. After a restart of the daemon, a member that has not answered yet may need any of
/// them as the base of its next incremental sync.
void protect_unknown_bases(const context& ctx, const replication_source& r) {
  auto stored = instances::parts_in(r.store);
  std::erase_if(stored, [](const auto& name) { return !instances::number_of_part(name); });
  for (const auto id : r.row.holders)
    ctx.replicas().update(r.row.head.id, id, [&](replica_progress& progress) {
      if (!progress.parts) progress.parts = stored;
    });
}

/// Takes or reuses the snapshots for a sync, and protects them from deletion. A move always takes
/// new snapshots, because the latest writes may not show up as changes yet.
status begin_subvolumes(const context& ctx, replication_source& r, const sync_target& to) {
  protect_unknown_bases(ctx, r);
  if (r.purpose != move_sync_phase::replicas || r.is_full || !reuse_last_capture(ctx, r))
    MUSTER_TRY(capture_state(ctx, r, to.has));
  ctx.replicas().update(r.row.head.id, to.who.id(), [&](replica_progress& progress) {
    progress.parts.emplace(1, instance_part(r.next));
    progress.in_use = parts_of(r.next);
    for (const auto& [reported, origin] : to.has.parts) {
      const auto name = instances::part_name_of(reported);
      // Keep the snapshots that the member already has too: if this sync gets no answer, the next
      // sync may need either the new snapshot or an old one as its base.
      progress.parts->push_back(name);
      progress.in_use.push_back(name);
    }
  });
  return ok();
}

/// Returns a lower bound for the size of a full copy. The snapshots of one disk share data, so each
/// disk needs at least as much space as its largest snapshot.
result<std::uint64_t> size_of_subvolumes(const replication_source& r,
                                         const described_replica& there) {
  std::uint64_t bytes = 0;
  for (const auto& chain : chains_of(r.next)) {
    std::vector<std::string> paths{r.store + "/" + chain.last};
    for (const auto& name : chain.snapshots)
      if (!there.parts.contains(name)) paths.push_back(r.store + "/" + name);
    const auto sizes = measure_directories(paths);
    MUSTER_TRY(sizes);
    bytes += *std::max_element(sizes->begin(), sizes->end());
  }
  return bytes;
}

bool has_common_part(const replication_source& r, const described_replica& there) {
  return std::any_of(there.parts.begin(), there.parts.end(), [&](const auto& part) {
    const auto here =
        storage::inspect_subvolume(r.store + "/" + instances::part_name_of(part.first));
    return here && here->origin == part.second.substr(0, part.second.find(' '));
  });
}

result<std::uint64_t> post_subvolumes(const context& ctx, const caller& by,
                                      const replication_source& r, sync_target& to) {
  sync_source source{
      box::send_sync{r.store, r.directory, text_of(r.next), to.has.parts, to.is_full_copy}};
  const bool is_incremental = !to.is_full_copy && has_common_part(r, to.has);
  if (!is_incremental && r.purpose == move_sync_phase::replicas) {
    const auto size = size_of_subvolumes(r, to.has);
    MUSTER_TRY(size);
    source.announced.bytes = *size;
  }
  if (is_incremental && !storage::volume_pool_at(r.store))
    source.produce = std::bind_front(instances::write_btrfs_stream,
                                     std::get<box::send_sync>(source.command), r.next);
  source.announced.age_ms = static_cast<std::uint64_t>(
      std::chrono::duration_cast<std::chrono::milliseconds>(clock::now() - r.as_of).count());
  const auto posted = post_sync(ctx, by, r, to.who, source);
  const bool has_parent = is_incremental || !instances::snapshots_in(r.next).empty();
  to.needs_full_copy = has_parent && (posted.was_rejected || posted.has_helper_failed);
  return posted.bytes;
}

result<sent_sync> send_subvolumes(const context& ctx, const caller& by, const replication_source& r,
                                  sync_target& to) {
  sent_sync sent{r.next.number};
  if (to.has.whole && to.has.whole->of == r.next.of && to.has.whole->number == r.next.number) {
    MUSTER_TRY(query_replica_member(ctx, r, to.who, sent.number));
  } else {
    const auto bytes = post_subvolumes(ctx, by, r, to);
    MUSTER_TRY(bytes);
    sent.bytes = *bytes;
  }
  ctx.replicas().update(r.row.head.id, to.who.id(), [&](replica_progress& progress) {
    progress.parts.emplace(1, instance_part(r.next));
  });
  return sent;
}

/// Deletes incomplete snapshots, and those that no replica member needs as the base of an
/// incremental sync. Snapshots keep deleted files on disk. So if the disk is nearly full, no base
/// is kept for a member whose last sync failed, such as an offline member, which later gets a full
/// copy.
void drop_unneeded_parts(const context& ctx, const replication_source& r,
                         const replica_tracker::progress_by_member& all) {
  const bool has_space = storage::check_room(r.directory, 0).ok();
  std::map<member_id, instances::known_parts> reported;
  for (const auto& [id, one] : all)
    if (has_space || one.failed.empty()) reported[id] = one.parts;
  const auto held = instances::complete_parts(r.store);
  std::vector<std::string> whole;
  std::vector<std::string> spare;
  for (auto& name : instances::parts_in(r.store))
    (held.contains(name) ? whole : spare).push_back(std::move(name));
  for (auto& name : instances::unneeded_parts(whole, instances::snapshots_in(r.next), reported))
    spare.push_back(std::move(name));
  if (reported.empty()) spare = instances::parts_in(r.store);
  for (const auto& [id, one] : all)
    for (const auto& name : one.in_use) std::erase(spare, name);
  if (spare.empty()) return;
  if (auto gone = drop_snapshots(ctx, r, spare); !gone)
    ctx.log("warning", "Failed to clean up the sync snapshots of instance " + r.row.name + ": " +
                           gone.error().detail);
}

}  // namespace

const sync_strategy subvolume_syncs{begin_subvolumes, send_subvolumes, drop_unneeded_parts};

}  // namespace muster::replicas

#include "actors/workflows/volumes/volume_work.hpp"

#include "actors/instances/recovery/lost.hpp"
#include "actors/instances/vms/open_volumes.hpp"
#include "actors/node/secrets.hpp"
#include "actors/pools/volumes/disk_volumes.hpp"
#include "actors/pools/volumes/shared_volumes.hpp"
#include "actors/pools/volumes/volume_upkeep.hpp"
#include "actors/replicas/replica_checks.hpp"
#include "actors/state/volumes.hpp"
#include "actors/workflows/left_out_warnings.hpp"
#include "actors/workflows/volumes/stable_copy.hpp"
#include "actors/workflows/volumes/volume_backups.hpp"
#include "schemas/attached_volumes.hpp"
#include "schemas/basic/fault_point.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/file_positions.hpp"
#include "schemas/problems/warning_types.hpp"
#include "schemas/shared_pools.hpp"
#include "schemas/volume_replicas.hpp"
#include "schemas/witnesses.hpp"
#include "storage/driver_volumes/volumes.hpp"
#include "storage/images/left_out.hpp"
#include "storage/instances/file_server_locks.hpp"
#include "storage/instances/trash.hpp"
#include "storage/threads/waits.hpp"

#include <charconv>

namespace muster::workflows {

volumes::place place_of(const context& ctx, const state_view& s, const volume& v) {
  return {ctx.server().data_dir(), state::pool_name(s, v), v.uuid};
}

volumes::places places_of(const context& ctx, const std::string& pool,
                          const std::vector<std::string>& uuids) {
  volumes::places all;
  for (const auto& uuid : uuids) all.push_back({ctx.server().data_dir(), pool, uuid});
  return all;
}

std::string cluster_of(const state_view& s) { return s.only<cluster>().value_or(cluster{}).uuid; }

void write_volume_record(const context& ctx, const row_key& v) {
  const auto now = ctx.server().local_view();
  const auto row = now->row<volume>(v.project, v.id);
  if (!row || has_lost_files(*now, *row)) return;
  log_index noted;
  instances::note_record(*now, *row, place_of(ctx, *now, *row).directory(), noted);
  ignore_error(
      update_position(replicas::position_access_of(ctx), v, instances::position_step::follow),
      "the upkeep advances the position");
}

status check_closed(const context& ctx, const volume& v) {
  const auto s = ctx.server().local_view();
  if (instances::vms::vms_with_open(*s, v, ctx.server().data_dir()).empty()) return ok();
  return fail(errc::bad_request,
              "The storage volume is still in use by a running virtual machine, which changes to "
              "its new disk source at its next start: restart it first");
}

namespace {

status attach_if_shared(const context& ctx, const row_key& key) {
  const auto s = ctx.server().local_view();
  const auto v = s->row<volume>(key.project, key.id);
  return v && is_usable_on(*s, *v, ctx.server().self())
             ? volumes::attach_shared(*s, ctx.server().data_dir(), *v, true)
             : ok();
}

/// Fails if the volume exists only inside replicas. The error does not name their instance, which
/// may be in a project that the client is not allowed to see.
status check_has_files(const context& ctx, const volume& v) {
  const auto s = ctx.server().local_view();
  if (awaits_promotion(*s, v)) return needs_promotion(*s, v);
  MUSTER_TRY(check_not_held(*s, v));
  if (!instance_with_only_copy(*s, v)) return attach_if_shared(ctx, key_of(v));
  return fail(errc::bad_request,
              "Storage volume \"" + v.name +
                  "\" exists only in the replicas of an instance whose cluster member was removed. "
                  "An administrator must run \"muster replica promote\" for that instance");
}

}  // namespace

result<volumes::volume_lock> lock_unused_volume(const context& ctx, const volume& v) {
  MUSTER_TRY(check_has_files(ctx, v));
  auto held = volumes::take_at_rest(
      [&ctx] { return ctx.server().local_view(); },
      [&ctx](object_id id) { return ctx.drivers().processes->pid_of(id) != 0; },
      ctx.server().data_dir(), v);
  MUSTER_TRY(held ? check_closed(ctx, v) : ok());
  MUSTER_TRY(ctx.drivers().nbd_writers->exclude({v.head.id}));
  return held;
}

result<volumes::volume_lock> lock_for_replacement(const context& ctx, const volume& v) {
  auto rests = lock_unused_volume(ctx, v);
  MUSTER_TRY(rests);
  const auto directory = place_of(ctx, *ctx.server().local_view(), v).directory();
  MUSTER_TRY(instances::end_file_servers(directory));
  return rests;
}

result<int> begin_file_session(const context& ctx, const volume& v) {
  using volumes::volume_lock;
  MUSTER_TRY(check_has_files(ctx, v));
  const auto place = place_of(ctx, *ctx.server().local_view(), v);
  for (const auto end = clock::now() + std::chrono::seconds(10); clock::now() < end;
       storage::pause(std::chrono::milliseconds(10), "the lock of the volume " + v.name)) {
    const auto alone = volume_lock::take(place.directory(), volume_lock::when_held::refuse);
    if (!alone && alone.error().code == errc::busy) continue;
    MUSTER_TRY(alone);
    const auto now = ctx.server().local_view()->row<volume>(v.head.project, v.head.id);
    if (!now || now->uuid != v.uuid) break;
    return ctx.drivers().store->files_below(place.files());
  }
  return fail(errc::busy, "The storage volume is being copied, moved or restored; try again");
}

void enforce_size(const context& ctx, const row_key& v) {
  const auto now = [&ctx] { return ctx.server().local_view(); };
  ignore_error(volumes::hold_to_size(now, ctx.server().data_dir(), v),
               "the periodic maintenance applies the size again, and raises a warning");
}

namespace {

/// Finishes the creation of a volume or snapshot after its record was submitted. If the commit
/// failed, deletes the new files `made`, unless the commit may still succeed.
status handle_commit_result(const context& ctx, const result<outcome>& done, const row_key& v,
                            const volumes::places& made) {
  if (done) write_volume_record(ctx, v);
  if (done) return ok();
  // Delete the files unless the commit may still succeed.
  if (done.error().code != errc::unknown_outcome)
    for (const auto& one : made)
      ignore_error(volumes::remove_unrecorded(one),
                   "a later cleanup removes directories that have no record");
  return done.error();
}

/// Returns the directories of the volume and its snapshots.
volumes::places files_of(const context& ctx, const state_view& s, const volume& v) {
  volumes::places all{place_of(ctx, s, v)};
  for (const auto& one : s.all<volume_snapshot>(within(v)))
    all.push_back({all[0].data_dir, all[0].pool, one.uuid});
  return all;
}

/// Commits a snapshot's record while holding the volume's lock. Fails if the volume has moved since
/// the snapshot's files were created, because such a move leaves those files behind. A move that
/// begins after the commit sees the record, and takes the snapshot along.
result<outcome> record_snapshot(const context& ctx, const caller& by, const volume& v,
                                const volume_snapshot& made,
                                std::optional<volumes::volume_lock> copy_lock) {
  const auto held =
      copy_lock
          ? result<volumes::volume_lock>(*std::move(copy_lock))
          : volumes::volume_lock::take(place_of(ctx, *ctx.server().local_view(), v).directory());
  const auto now = ctx.server().local_view()->row<volume>(v.head.project, v.head.id);
  if (!now || now->uuid != v.uuid || now->owner != v.owner)
    return fail(errc::conflict, "Cannot create a snapshot of storage volume \"" + v.name +
                                    "\": it was moved, restored or deleted meanwhile. Try again");
  MUSTER_TRY(held);
  return ctx.submit(by, create_object{made});
}

row_key new_key(const volume& v, const result<outcome>& made) {
  return {table::volume, v.head.project, made ? made->id : object_id{}};
}

}  // namespace

namespace {

/// Sets the owner and mode of the volume's directory from its `initial.` keys.
status set_initial_owner(const volumes::place& at, const string_map& config) {
  const auto number = [&](const char* key, int base, std::uint32_t otherwise) {
    const auto text = value_in(config, key);
    std::uint32_t n = 0;
    return std::from_chars(text.data(), text.data() + text.size(), n, base).ec == std::errc{}
               ? n
               : otherwise;
  };
  const volumes::folder_owner first;
  return volumes::set_owner(
      at, {number("initial.uid", 10, first.uid), number("initial.gid", 10, first.gid),
           number("initial.mode", 8, first.mode)});
}

/// Applies the configuration to the directory of an empty volume.
status initialize_files(const state_view& s, const volume& v, const volumes::place& place) {
  const bool is_owned = std::any_of(v.config.begin(), v.config.end(), [](const auto& item) {
    return item.first.starts_with("initial.");
  });
  MUSTER_TRY(storage::configure_volume(place.directory(), v.config));
  if (v.content.empty() && is_owned) MUSTER_TRY(set_initial_owner(place, v.config));
  if (v.content == "block")
    MUSTER_TRY(volumes::grow_disk(place, units::bytes(value_in(v.config, "size")).value_or(0)));
  return volumes::attach_new(s, {place});
}

}  // namespace

status make_volume(const context& ctx, const caller& by, const volume& v) {
  const auto now = ctx.server().local_view();
  if (is_witness(*now, ctx.server().self())) return witness_refusal(ctx.server().name());
  auto place = place_of(ctx, *now, v);
  place.config = v.config;
  MUSTER_TRY(ctx.drivers().store->check_pool(place.pool));
  MUSTER_TRY(volumes::make(place, cluster_of(*now)));
  const auto filled = initialize_files(*now, v, place);
  fault_point("volume.before_record");
  const auto done = filled ? ctx.submit(by, create_object{v}) : result<outcome>(filled.error());
  if (done) enforce_size(ctx, new_key(v, done));
  return handle_commit_result(ctx, done, new_key(v, done), {place});
}

namespace {

/// Checks the files of a block or ISO volume and its snapshots, which a client may have supplied.
/// Raises the volume's `size` to that of the disks, so that the project's limits count them.
status accept_disks(volume& v, const volumes::places& files) {
  for (const auto& one : files) {
    const auto bytes = volumes::inspect_disk(one);
    if (!bytes)
      return fail(bytes.error().code,
                  "Cannot create storage volume \"" + v.name + "\": " + bytes.error().detail);
    if (*bytes > units::bytes(value_in(v.config, "size")).value_or(0))
      v.config["size"] = std::to_string(*bytes);
  }
  return ok();
}

}  // namespace

status create_volume_from_files(const context& ctx, const caller& by, const volume& v,
                                const std::vector<volume_snapshot>& kept,
                                const volume_filler& fill) {
  const auto now = ctx.server().local_view();
  if (is_witness(*now, ctx.server().self())) return witness_refusal(ctx.server().name());
  volumes::places to{place_of(ctx, *now, v)};
  const auto old = now->row<volume>(v.head.project, v.head.id);
  remake_object made{key_of(v), v.head.modified, v, true, {}};
  for (const auto& one : kept) {
    to.push_back({to[0].data_dir, to[0].pool, one.uuid});
    made.kept.emplace_back(one);
  }
  for (auto& one : to) one.config = v.config;
  std::set<std::string> left_out;
  std::optional<volumes::volume_lock> held;
  const auto fill_and_lock = [&]() -> status {
    MUSTER_TRY(ctx.drivers().store->check_pool(to[0].pool));
    MUSTER_TRY(fill(to, cluster_of(*now)));
    for (const auto& one : to) MUSTER_TRY(storage::take_left_out(one.directory(), left_out));
    if (!v.content.empty()) MUSTER_TRY(accept_disks(std::get<volume>(made.value), to));
    MUSTER_TRY(volumes::attach_new(*now, to));
    fault_point("volume.before_filled");
    if (!old) return ok();
    auto lock = lock_for_replacement(ctx, *old);
    MUSTER_TRY(lock);
    held.emplace(*std::move(lock));
    return ok();
  };
  const auto filled = fill_and_lock();
  const auto replaced = old ? files_of(ctx, *now, *old) : volumes::places{};
  const auto done = filled ? ctx.submit(by, made) : result<outcome>(filled.error());
  const auto settled = handle_commit_result(ctx, done, new_key(v, done), to);
  if (settled)
    for (const auto& one : replaced)
      ignore_error(volumes::throw_replaced(one),
                   "a later cleanup removes directories that have no record");
  return settled ? warn_of_left_out(ctx, warning_type::files_left_out,
                                    old ? key_of(*old) : new_key(v, done), left_out)
                 : settled;
}

status snapshot_volume(const context& ctx, const caller& by, const volume& v,
                       const volume_snapshot& made) {
  const auto now = ctx.server().local_view();
  const auto from = place_of(ctx, *now, v);
  const volumes::place to{from.data_dir, from.pool, made.uuid};
  MUSTER_TRY(ctx.drivers().store->check_pool(from.pool));
  std::optional<volumes::volume_lock>
      held;  // kept until the commit, so that a waiting move follows it
  const auto copy_and_record = [&]() -> result<outcome> {
    MUSTER_TRY(copy_consistently(ctx, by, v, to, &held));
    MUSTER_TRY(volumes::attach_new(*now, {to}));
    fault_point("volume.before_snapshot");
    // NOLINTNEXTLINE(performance-move-const-arg): the parameter is a value, and cannot be copied
    return record_snapshot(ctx, by, v, made, std::move(held));
  };
  return handle_commit_result(ctx, copy_and_record(), key_of(v), {to});
}

/// Copies the snapshot's files to a new directory, commits one log entry, then discards the old
/// files.
status restore_volume(const context& ctx, const caller& by, const volume& v,
                      const volume_snapshot& from) {
  const auto now = ctx.server().local_view();
  const auto old = place_of(ctx, *now, v);
  auto next = v;
  next.uuid = node::make_uuid({0});
  const auto place = place_of(ctx, *now, next);
  MUSTER_TRY(ctx.drivers().store->check_pool(old.pool));
  const auto rests = lock_for_replacement(ctx, v);
  MUSTER_TRY(rests);
  const auto copy_and_record = [&]() -> result<outcome> {
    MUSTER_TRY(volumes::copy({old.data_dir, old.pool, from.uuid}, place, cluster_of(*now)));
    MUSTER_TRY(volumes::attach_new(*now, {place}));
    fault_point("volume.before_restore");
    return ctx.submit(by, replace_object{next, v.head.modified});
  };
  auto done = handle_commit_result(ctx, copy_and_record(), key_of(v), {place});
  if (done)
    ignore_error(volumes::throw_replaced(old),
                 "a later cleanup removes directories that have no record");
  return done;
}

status delete_volume(const context& ctx, const caller& by, const volume& v) {
  const auto s = ctx.server().local_view();

  // If a device still names the volume, skip this check: the state machine then refuses the
  // deletion with the usual message.
  MUSTER_TRY(state::users_of_volume(*s, v).empty() ? check_closed(ctx, v) : ok());
  return delete_volumes_by(ctx, {v}, [&] { return ctx.submit(by, erase_object{key_of(v), {}}); });
}

status delete_volumes_by(const context& ctx, const std::vector<volume>& all,
                         const std::function<result<outcome>()>& erase) {
  const auto s = ctx.server().local_view();
  for (const auto& v : all) {
    if (auto attached = attach_if_shared(ctx, key_of(v));
        !attached && attached.error().code != errc::not_found)
      return attached;
    write_volume_record(ctx, key_of(v));
  }
  MUSTER_TRY(erase());
  for (const auto& v : all) {
    // The files of a lost volume stay, if they have survived.
    if (ctx.server().local_view()->get(key_of(v)) || has_lost_files(*s, v)) continue;
    const auto files = files_of(ctx, *s, v);
    // End the SFTP sessions, which would otherwise go on writing to the files in the trash.
    warn_on_error(instances::end_file_servers(files.front().directory()),
                  "Failed to end the SFTP sessions of the deleted volume " + v.name);
    warn_on_error(instances::move_backup_to_trash(ctx.server().data_dir(), backups_of(ctx, *s, v)),
                  "Failed to move the backups of the deleted volume " + v.name + " to the trash");
    update_backup_links(ctx);
    for (const auto& place : files)
      ignore_error(volumes::move_to_trash(place),
                   "a later cleanup removes directories that have no record");
  }
  return ok();
}

status rebuild_volume(const context& ctx, const caller& by, const volume& v) {
  const auto old = place_of(ctx, *ctx.server().local_view(), v);
  MUSTER_TRY(ctx.drivers().store->check_pool(old.pool));
  const auto held = lock_for_replacement(ctx, v);
  MUSTER_TRY(held);
  const auto now = ctx.server().local_view();
  if (!now->all<volume_snapshot>(within(v)).empty())
    return fail(errc::bad_request,
                "Cannot rebuild storage volume \"" + v.name + "\": delete its snapshots first");
  auto next = v;
  next.uuid = node::make_uuid({0});
  auto place = place_of(ctx, *now, next);
  place.config = v.config;
  const auto make_and_record = [&]() -> result<outcome> {
    MUSTER_TRY(volumes::make(place, cluster_of(*now)));
    MUSTER_TRY(initialize_files(*now, next, place));
    return ctx.submit(by, replace_object{next, v.head.modified});
  };
  MUSTER_TRY(handle_commit_result(ctx, make_and_record(), key_of(v), {place}));
  enforce_size(ctx, key_of(v));
  ignore_error(volumes::throw_replaced(old),
               "a later cleanup removes directories that have no record");
  return ok();
}

status add_missing_dependent_snapshots(const context& ctx, const caller& by, const instance& i) {
  const auto s = ctx.server().local_view();
  for (const auto& [device, v] : dependent_volumes_of(*s, i))
    for (const auto& one : s->all<instance_snapshot>(within(i))) {
      if (s->find(table::volume_snapshot, within(v.row), one.name)) continue;
      volume_snapshot made{{}, v.row.head.project,          one.name,    node::make_uuid({0}),
                           0,  state::description_for(one), v.row.config};
      made.head.project = within(v.row);
      MUSTER_TRY(snapshot_volume(ctx, by, v.row, made)
                     .context("The disk \"" + device +
                              "\" was attached, but its volume lacks the snapshot \"" + one.name +
                              "\""));
    }
  return ok();
}

}  // namespace muster::workflows

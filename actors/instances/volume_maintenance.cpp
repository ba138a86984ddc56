#include "actors/instances/volume_maintenance.hpp"

#include "actors/instances/holding.hpp"
#include "actors/instances/recovery/lost.hpp"
#include "actors/instances/recovery/moved_files.hpp"
#include "actors/instances/recovery/positions.hpp"
#include "actors/instances/snapshots/snapshot_retries.hpp"
#include "actors/pools/volumes/volume_upkeep.hpp"
#include "actors/reconcile/job_failures.hpp"
#include "actors/state/spreads/warnings.hpp"
#include "actors/state/volumes.hpp"
#include "schemas/basic/wall_clock.hpp"
#include "schemas/disk_sources.hpp"
#include "schemas/features.hpp"
#include "schemas/file_positions.hpp"
#include "schemas/problems/warning_types.hpp"
#include "schemas/shared_pools.hpp"
#include "storage/identity.hpp"
#include "storage/instances/trash.hpp"
#include "storage/owners/provenance.hpp"
#include "storage/owners/settled_clock.hpp"
#include "storage/threads/waits.hpp"

#include <unistd.h>

namespace muster::instances {

namespace {

/// How long a volume directory without a record is kept. After this time, no write of its record
/// can still be pending.
constexpr std::uint64_t orphan_min_age_ms = 20'000;
/// How long a volume directory that was received from another member is kept while the volume has
/// not appeared in the cluster state.
constexpr std::uint64_t arrived_least_ms = 900'000;
constexpr std::uint64_t minute_ms = 60'000;
/// How long to wait for the new owner of a moved volume to confirm that it has the files. The new
/// owner puts the files in place just after the move is committed.
constexpr auto confirmation_timeout = std::chrono::seconds(5);
constexpr auto confirmation_interval = std::chrono::milliseconds(50);

bool has_deferred_snapshot(const acting_member& me, const volume& v) {
  return state::is_raised(*me.view, warning_type::volume_snapshot_deferred, me.self, key_of(v));
}

void resolve_deferred_snapshot(const instances_settings& with, member_id self, const volume& v) {
  ignore_error(with.write(settle_warning{warning_type::volume_snapshot_deferred, self, key_of(v)},
                          {}, "schedule"),
               "the warning stays open, so the next pass handles it again");
}

/// Returns whether a snapshot is due: by its schedule, or because an earlier release postponed a
/// snapshot until no running instance used the volume.
bool should_take_snapshot(const instances_settings& with, const acting_member& me, const volume& v,
                          std::uint64_t began_ms, std::uint64_t now_ms) {
  const bool owed = has_deferred_snapshot(me, v);
  const bool is_scheduled = !value_in(v.config, "snapshots.schedule").empty();
  if (owed && !is_scheduled) resolve_deferred_snapshot(with, me.self, v);
  return is_scheduled && (owed || volumes::is_snapshot_due(*me.view, v, began_ms, now_ms));
}

/// A directory without a record, and how long it must be kept.
struct orphaned_directory {
  /// Identifies the directory and the transfer that brought it. The value changes when the sender
  /// begins another transfer.
  std::string seen_as;
  std::uint64_t least_ms;
};

/// Describes a volume directory that no volume in the cluster state refers to, and how long the
/// directory must be kept.
/// @param behind the local directories of volumes that still exist but are now on another member
orphaned_directory describe_orphan(const state_view& s, const volumes::place& place,
                                   const std::set<std::string>& behind) {
  const auto directory = place.directory();
  const auto was = storage::load_provenance(place.data_dir, directory);
  if (was && !was->undelete_token.empty())
    return {directory + " " + was->undelete_token, orphan_min_age_ms};
  // A directory may still carry the token of the transfer that brought it, although its volume has
  // since been in use on this member. The token is ignored in that case.
  const auto last =
      behind.contains(directory) ? read_last_record(directory) : fail(errc::not_found, "");
  const auto* used = last ? std::get_if<volume>(&last->row) : nullptr;
  const auto arrival =
      was && !(used && used->uuid == place.uuid) ? was->arrival_token : std::string{};
  const auto least_ms = behind.contains(directory) ? 0 : orphan_min_age_ms;
  const bool may_get_record = !arrival.empty() && s.find(table::storage_pool, {}, place.pool);
  return {directory + " " + arrival, may_get_record ? arrived_least_ms : least_ms};
}

std::set<std::string> superseded_directories(const state_view& s, const volumes::places& all) {
  std::vector<std::string> directories;
  directories.reserve(all.size());
  for (const auto& place : all) directories.push_back(place.directory());
  return volumes_left_behind(s, directories);
}

/// Tries to lock a volume's directory without waiting. If another operation holds the lock, the
/// volume's record may be about to be written.
result<volumes::volume_lock> try_lock_volume(const volumes::place& place) {
  return volumes::volume_lock::take(place.directory(), container_lock::when_held::refuse);
}

/// Records that the directories of a volume and its snapshots belong to this server.
void claim_directories(const state_view& s, const volume& v, volumes::place files) {
  volumes::own(files);
  for (const auto& one : s.all<volume_snapshot>(project_id{v.head.id.value})) {
    files.uuid = one.uuid;
    volumes::own(files);
  }
}

/// Returns the volume that has this UUID itself or in one of its snapshots.
std::optional<volume> volume_with_uuid(const state_view& s, const std::string& uuid) {
  for (auto& v : s.all<volume>())
    if (v.uuid == uuid) return std::move(v);
  for (const auto& one : s.all<volume_snapshot>())
    if (one.uuid == uuid) return s.row<volume>(one.home, {one.head.project.value});
  return std::nullopt;
}

/// Keeps the old local files of a moved volume permanently. The volume was lost on its new member
/// before that member confirmed that it had the files, so the local files may be the only copy.
void keep_permanently(const instances_settings& with, const volumes::place& files) {
  storage::remove_provenance(with.data_dir, files.directory());
  with.log(files.directory() +
           " is kept: its volume was moved to another member and lost there. Use `incus admin "
           "recover` to recover it");
}

status discard_former_directory(const state_view& s, const volume& moved,
                                const volumes::place& former) {
  // Two threads can discard the same directory.
  if (auto marked = mark_if_unreplicated(s, moved, former.directory());
      !marked && ::access(former.directory().c_str(), F_OK) == 0)
    return marked;
  return volumes::throw_replaced(former);
}

/// Removes the files of moved volumes once their new owners confirm that they have them.
void discard_moved_files(const instances_settings& with, const std::vector<volumes::moved>& all,
                         std::chrono::seconds wait) {
  const auto deadline = std::chrono::steady_clock::now() + wait;
  if (!with.readable()) return;
  std::map<object_id, std::pair<row_key, status>> reported;
  volumes::places sources;
  for (const auto& one : all) sources.push_back(one.from);
  const auto me = with.acting();
  if (!me) return;
  const auto continued = superseded_directories(*me->view, sources);
  for (const auto& one : all) {
    const auto now = volume_with_uuid(*me->view, one.uuid);
    // The move was interrupted, and the volume is still on this member.
    if (const auto here = now ? std::nullopt : volume_with_uuid(*me->view, one.from.uuid)) {
      // A move in progress holds the lock of the volume, but not the locks of its snapshots.
      if (try_lock_volume({one.from.data_dir, one.from.pool, here->uuid}))
        volumes::cancel_move(one.from);
      continue;
    }
    // The volume has been moved again, or has failed over. `remove_orphaned_volumes` keeps such
    // files for a week.
    if (!now && continued.contains(one.from.directory())) {
      volumes::cancel_move(one.from);
      continue;
    }
    if (!now) {
      keep_permanently(with, one.from);
      continue;
    }
    auto there = with.has_files(*me->view, *now, one.uuid);
    while (!there && std::chrono::steady_clock::now() < deadline && with.acting()) {
      storage::pause(confirmation_interval, "the new owner of a volume to confirm its files");
      there = with.has_files(*me->view, *now, one.uuid);
    }
    auto& of_all = reported.try_emplace(now->head.id, key_of(*now), ok()).first->second.second;
    if (!there)
      of_all = fail(
          there.error().code,
          there.error().detail + ". This member keeps the former files in " + one.from.directory());
    else if (auto gone = discard_former_directory(*me->view, *now, one.from); !gone)
      with.log(gone.error().detail);
  }
  for (const auto& [id, what] : reported)
    if (const auto later = with.acting())
      note(with, *later, warning_type::moved_volume_unconfirmed, what.first, what.second);
}

void delete_expired_snapshots(const instances_settings& with, const acting_member& me,
                              const volume& v, const storage::settled_time& now) {
  const auto pool = state::pool_name(*me.view, v);
  auto outcome = ok();
  for (const auto& over : volumes::expired_snapshots(*me.view, v, now)) {
    const auto erased = with.write(erase_object{key_of(over), over.head.modified}, {}, "schedule");
    if (!erased && erased.error().code != errc::not_found) outcome = erased.error();
    if (erased && !is_shared_pool(*me.view, pool))  // in a shared pool it goes as an orphan
      ignore_error(volumes::move_to_trash({with.data_dir, pool, over.uuid}),
                   "a later cleanup removes directories that have no record");
  }
  reconcile::record_job({"delete expired snapshots", key_of(v)}, outcome);
}

}  // namespace

void note(const instances_settings& with, const acting_member& me, const char* type,
          const row_key& about, const status& how, bool needs_operator) {
  const bool has_become_the_operators =
      !how && needs_operator && supports(*me.view, feature::problem_records) &&
      std::ranges::any_of(me.view->referring<warning>(by_subject(about)), [&](const warning& w) {
        return w.type == type && w.location == me.self && !w.needs_operator;
      });
  if (how.ok() != state::is_raised(*me.view, type, me.self, about) && !has_become_the_operators)
    return;
  command_body what = settle_warning{type, me.self, about};
  if (!how)
    what =
        raise_warning{type, me.self, about, how.error().detail, severity::moderate, needs_operator};
  ignore_error(with.write(std::move(what), {}, "schedule"),
               "the next pass finds the same difference");
}

void remove_orphaned_volumes(const instances_settings& with, const acting_member& before,
                             volume_rounds& rounds, const std::string& shared_pool) {
  const auto now = steady_ms();
  std::map<std::string, std::uint64_t> since;
  bool is_any_old = false;
  const auto seen = volumes::left_over(*before.view, with.data_dir, shared_pool);
  const auto seen_behind = superseded_directories(*before.view, seen);
  for (const auto& place : seen) {
    const auto what = describe_orphan(*before.view, place, seen_behind);
    const auto at = rounds.left_since.find(what.seen_as);
    const bool is_known = at != rounds.left_since.end() && try_lock_volume(place);
    since[what.seen_as] = is_known ? at->second : now;
    is_any_old = is_any_old || (is_known && now - at->second >= what.least_ms);
  }
  rounds.left_since = std::move(since);
  if (!is_any_old || !with.readable()) return;
  const auto me = with.acting();
  if (!me) return;
  const auto all = volumes::left_over(*me->view, with.data_dir, shared_pool);
  const auto behind = superseded_directories(*me->view, all);
  // With this marker file, the trash keeps the directory for longer than the usual hour. The
  // directory may hold the only copy of the last writes, so it stays in place until it is marked.
  std::set<std::string> unmarked;
  for (const auto& directory : behind)
    if (const auto marked = storage::write_file_durably(directory + lost_name, ""); !marked) {
      with.log("Failed to mark the superseded volume directory " + directory + ": " +
               marked.error().detail);
      unmarked.insert(directory);
    }
  for (const auto& place : all) {
    if (unmarked.contains(place.directory())) continue;
    const auto alone = try_lock_volume(place);
    if (!alone) continue;
    const auto what = describe_orphan(*me->view, place, behind);
    const auto at = rounds.left_since.find(what.seen_as);
    if (at == rounds.left_since.end() || now - at->second < what.least_ms) continue;
    const auto moved = volumes::move_to_trash(place);
    if (!moved) with.log(moved.error().detail);
    reconcile::record_job({"remove the orphaned volume directory " + place.directory()}, moved,
                          std::chrono::minutes(2));
  }
}

void release_moved_volumes(const instances_settings& with) {
  if (!with.readable()) return;
  const auto me = with.acting();
  if (!me) return;
  auto moved = volumes::moved_away(with.data_dir);
  // Moves that are not committed to the cluster state are left to the periodic maintenance.
  std::erase_if(moved, [&](const auto& one) { return !volume_with_uuid(*me->view, one.uuid); });
  if (!moved.empty()) discard_moved_files(with, moved, confirmation_timeout);
}

void record_volume(const state_view& s, const std::string& data_dir, const volume& v,
                   log_index& noted) {
  const volumes::place files{data_dir, state::pool_name(s, v), v.uuid};
  const auto before = noted;
  note_record(s, v, files.directory(), noted);
  if (noted == before) return;
  claim_directories(s, v, files);
  storage::note_recorded_index(data_dir, noted.value);
}

void ask_for_moved_volumes(const std::shared_ptr<const instances_settings>& with,
                           const volume_rounds& rounds, const reconcile::workers& workers) {
  if (auto moved = volumes::moved_away(with->data_dir);
      !moved.empty() && !rounds.is_asking->exchange(true))
    workers.run("query about moved volumes",
                [with, moved = std::move(moved), is_asking = rounds.is_asking] {
                  discard_moved_files(*with, moved, {});
                  *is_asking = false;
                });
}

status maintain_volumes(const std::shared_ptr<const instances_settings>& with,
                        const acting_member& me, const std::string& pool, volume_rounds& rounds,
                        const reconcile::workers& workers) {
  const auto now = wall_ms();
  const auto settled = storage::settled_now(with->data_dir);
  const bool is_local = !is_shared_pool(*me.view, pool);
  auto size_enforced = ok();
  for (const auto& v : me.view->referring<volume>(by_id(table::member, me.self))) {
    if (state::pool_name(*me.view, v) != pool) continue;
    ignore_error(update_position(position_access_of(*with), key_of(v), position_step::follow),
                 "the next pass tries again");
    if (const auto later = with->acting(); !later || !check_not_held(*later->view, v)) continue;
    if (is_local) record_volume(*me.view, with->data_dir, v, rounds.noted[v.head.id]);
    if (is_local && !value_in(v.config, "size").empty())
      if (auto held = volumes::hold_to_size(state_of(*with), with->data_dir, key_of(v));
          size_enforced)
        size_enforced = std::move(held);
    delete_expired_snapshots(*with, me, v, settled);
    auto& last = rounds.snapshot_minutes[v.head.id];
    const auto schedule = value_in(v.config, "snapshots.schedule");
    if (schedule.empty()) note(*with, me, warning_type::snapshot_unnamed, key_of(v), ok());
    if (!is_snapshot_retry_due(*with, me, key_of(v), schedule) &&
        (last == now / minute_ms || !should_take_snapshot(*with, me, v, rounds.began_ms, now)))
      continue;
    last = now / minute_ms;
    auto made = volumes::next_snapshot(*me.view, v, now);
    note(*with, me, warning_type::snapshot_unnamed, key_of(v), made ? ok() : status(made.error()));
    if (made)
      workers.run("snapshot of volume " + v.name, [with, v, made = *std::move(made), self = me.self,
                                                   owed = has_deferred_snapshot(me, v)] {
        const auto done = with->snapshot_volume(v, made);
        record_scheduled_snapshot(*with, key_of(v), done);
        if (!done)
          with->log("Failed to create a snapshot of storage volume " + v.name + ": " +
                    done.error().detail);
        else if (owed)
          resolve_deferred_snapshot(*with, self, v);
      });
  }
  return size_enforced;
}

void record_initial_copies(const instances_settings& with, const container& c) {
  for (const auto& d : c.disks) {
    const auto me =
        value_in(c.config, initial_copy_key(d.device)) == "due" ? with.acting() : std::nullopt;
    if (!me) continue;
    for (auto v : me->view->all<volume>()) {
      if (!d.directory.ends_with("/" + v.uuid)) continue;
      const auto before = v.config;
      v.config[initial_copied_key] = "true";
      v.config[initial_source_key] = initial_copy_source(c);
      if (v.config == before) continue;
      if (const auto done = with.write(replace_object{v, v.head.modified}, {}, "initial.copy");
          !done)
        with.log("Failed to record the initial copy of volume " + v.name +
                 "; the next start tries again: " + done.error().detail);
    }
  }
}

}  // namespace muster::instances

#include "actors/replicas/outgoing_syncs.hpp"

#include "actors/host/limits/pauses.hpp"
#include "actors/host/process/box_client.hpp"
#include "actors/replicas/base_images.hpp"
#include "actors/replicas/idle_instances.hpp"
#include "actors/replicas/replica_checks.hpp"
#include "actors/replicas/replica_tracker.hpp"
#include "actors/replicas/sync_strategies.hpp"
#include "actors/rpc/parallel.hpp"
#include "schemas/attached_volumes.hpp"
#include "schemas/basic/limits.hpp"
#include "schemas/features.hpp"
#include "schemas/replica_policy.hpp"
#include "schemas/shared_pools.hpp"
#include "schemas/volume_replicas.hpp"
#include "storage/data_layout.hpp"
#include "storage/differences/file_systems.hpp"
#include "storage/driver_pools/volume_pools.hpp"
#include "storage/instances/replica_store.hpp"
#include "storage/subvolumes/readonly_snapshot.hpp"
#include "storage/threads/resource_lock.hpp"

#include <sys/vfs.h>
#include <unistd.h>

namespace muster::replicas {

namespace {

/// The longest wait for the lock on the directory in which an instance's syncs keep their
/// snapshots. It exceeds the time for which another sync may hold the lock to take snapshots.
constexpr std::chrono::minutes store_wait_max{15};
constexpr std::chrono::minutes full_copy_pause{10};
/// The shortest interval in pools where finding changes means scanning files or block maps.
constexpr std::chrono::milliseconds interval_with_scans{5000};

void record_volumes(const state_view& s, replication_source& r) {
  for (const auto& v : volumes_of(s, r.row)) {
    if (const auto why = volume_move_obstacle(v, r.pool); !why.empty()) {
      r.volume_obstacle = why;
      continue;
    }
    r.next.volumes.push_back({v.row.head.id.value, v.row.uuid});
    for (const auto& one : s.all<volume_snapshot>(within(v.row)))
      r.next.volumes.back().snapshots.push_back(one.uuid);
  }
}

result<replication_source> inspect_files(const context& ctx, const acting_member& me,
                                         instance row) {
  const auto& data_dir = ctx.server().data_dir();
  const auto box = instances::container_of(*me.view, row, data_dir);
  if (::geteuid() != 0) return fail(errc::refused, "the instance's member does not run as root");
  replication_source r;
  r.as_of = clock::now();
  r.pool = instances::pool_of(data_dir, row.head.id);
  MUSTER_TRY(ctx.drivers().store->check_pool(r.pool));
  r.directory = instances::container_directory(data_dir, row.head.id);
  r.store = instances::replica_store(data_dir, r.pool, row.head.id);
  const auto who = instances::load_container_identity(r.directory);
  MUSTER_TRY(who);
  MUSTER_TRY(instances::check_container_identity(*who, box));
  instances::resume_after_interrupted_sync(r.directory);
  r.row = std::move(row);
  r.next.cluster = me.cluster;
  r.next.instance = r.row.uuid;
  r.next.of = {r.row.generation, r.row.tree};
  r.next.layout = who->how == instances::layout::copy ? "copy" : "overlay";
  if (who->how == instances::layout::overlay) r.next.image = r.row.image_fingerprint;
  r.next.dir = instances::tree_name(box, who->how);
  for (const auto& one : me.view->all<instance_snapshot>(within(r.row)))
    r.next.snapshots.push_back(one.uuid);
  record_volumes(*me.view, r);
  r.records = summarize_records(*me.view, r.row);
  if (::access((r.directory + "/" + r.next.dir).c_str(), F_OK) != 0)
    return fail(errc::not_found, "the instance has no files of its own before its first start");
  r.strategy = has_subvolume_syncs(*me.view, r.pool) ? &subvolume_syncs : &mirror_syncs;
  if (r.strategy == &subvolume_syncs && !storage::inspect_subvolume(r.directory + "/" + r.next.dir))
    return fail(errc::refused,
                "the instance's files are not in a btrfs subvolume of their own: move the instance "
                "to another pool, and back");
  r.shared = ctx.replicas().store_of(r.row.head.id);
  return r;
}

/// Reads the current record of an instance of this member, and collects what a sync needs to know
/// about its files.
result<replication_source> inspect_instance(const context& ctx, const row_key& of) {
  const auto me = ctx.server().acting();
  if (!me) return fail(errc::unavailable, "this server is not currently an active cluster member");
  auto row = me->view->row<instance>(of.project, of.id);
  if (!row) return fail(errc::not_found, "Instance not found");
  if (row->owner != me->self)
    return fail(errc::changed, "The instance was moved to another member during the sync");
  return inspect_files(ctx, *me, *std::move(row));
}

std::string sync_resource(object_id of, member_id to) {
  return std::to_string(of.value) + " to " + std::to_string(to.value);
}

/// One sync of an instance to one member. The caller holds the lock of `sync_resource`.
class sync_run {
public:
  sync_run(const context& ctx, caller by, replication_source source, member to)
      : ctx_(ctx), by_(std::move(by)), r_(std::move(source)), to_(std::move(to)) {}

  /// Runs the sync. On success the receiving member has everything that was written up to
  /// `source().as_of`.
  status run() {
    const auto begun = clock::now();
    update([&](replica_progress& now) {
      if (std::exchange(now.of, r_.next.of) != r_.next.of) now = {.parts = now.parts, .of = now.of};
      now.is_moving = r_.purpose != move_sync_phase::replicas;
      now.idle.reset();
    });
    const auto sent = transfer();
    if (sent) record_success(*sent, clock::now() - begun);
    const auto done = sent ? record_replica() : status(sent.error());
    log_result(done);
    return done;
  }
  [[nodiscard]] const replication_source& source() const { return r_; }

private:
  void update(const std::function<void(replica_progress&)>& change) const {
    ctx_.replicas().update(r_.row.head.id, to_.id(), change);
  }
  [[nodiscard]] std::string title() const {
    return "sync of instance \"" + r_.row.name + "\" to \"" + to_.name + "\"";
  }

  result<sent_sync> transfer() {
    if (r_.purpose == move_sync_phase::replicas && !ctx_.online().contains(to_.id()))
      return fail(errc::unavailable, "\"" + to_.name + "\" is offline");
    auto there = query_replica_member(ctx_, r_, to_, 0);
    MUSTER_TRY(there);
    MUSTER_TRY(compare_replica(ctx_, r_.row, to_.id(), there->whole));
    MUSTER_TRY(check_in_position(position_access_of(ctx_), key_of(r_.row)));
    MUSTER_TRY(send_base_image(*there));
    sync_target first{to_, *there, r_.is_full};
    auto sent = attempt(first);
    if (sent || !first.needs_full_copy || !claim_full_copy()) return sent;
    ctx_.log("warning",
             "The incremental " + title() + " failed, sending a full copy: " + sent.error().detail);
    there = query_replica_member(ctx_, r_, to_, 0);
    MUSTER_TRY(there);
    sync_target second{to_, *there, true};
    return attempt(second);
  }

  /// Returns whether a sync that resends all files (a full copy) may be tried now, and if so,
  /// postpones the next attempt. A full copy that keeps failing must not occupy the network at
  /// every sync interval.
  [[nodiscard]] bool claim_full_copy() const {
    bool may = r_.is_requested || r_.purpose == move_sync_phase::final_sync;
    update([&](replica_progress& now) {
      may = may || clock::now() >= now.next_full_copy;
      if (may) now.next_full_copy = clock::now() + full_copy_pause;
    });
    return may;
  }

  [[nodiscard]] status send_base_image(const described_replica& there) const {
    update([&](replica_progress& now) {
      now.has_image = there.has_image;
      now.volumes = there.volumes;
    });
    const bool is_first = !there.whole || there.whole->of != r_.next.of;
    if (r_.next.layout != "overlay" || (!is_first && there.has_image)) return ok();
    const auto box =
        instances::container_of(*ctx_.server().local_view(), r_.row, ctx_.server().data_dir());
    const auto kind = transfer_kind_of(ctx_, r_, to_.id());
    MUSTER_TRY(ensure_image_on_target(ctx_, by_, r_.row, to_, box, kind)
                   .context("Failed to send the base image"));
    update([](replica_progress& now) { now.has_image = true; });
    return ok();
  }

  result<sent_sync> attempt(sync_target& target) {
    storage::resource_lock store(storage::lock_kind::replica_store,
                                 std::to_string(r_.row.head.id.value),
                                 std::min(r_.deadline, clock::now() + store_wait_max));
    if (!store) return fail(errc::timed_out, "Timed out waiting for another sync's snapshot");
    MUSTER_TRY(r_.strategy->begin(ctx_, r_, target));
    store.unlock();
    return r_.strategy->send(ctx_, by_, r_, target);
  }

  void record_success(const sent_sync& sent, clock::duration took) {
    r_.next.number = sent.number;
    const bool may_idle = supports(*ctx_.server().local_view(), feature::idle_replicas);
    update([&](replica_progress& now) {
      if (sent.bytes != 0) {
        now.bytes = sent.bytes;
        now.took = std::chrono::duration_cast<std::chrono::milliseconds>(took);
      }
      now.as_of = r_.as_of;
      if (may_idle) now.idle = r_.idle;
      now.next_full_copy = {};
      now.volumes.clear();
      for (const auto& v : r_.next.volumes) now.volumes[v.uuid] = std::to_string(v.id);
    });
  }

  [[nodiscard]] status record_replica() const {
    const auto is_among = [&](const std::vector<member_id>& all) {
      return std::find(all.begin(), all.end(), to_.id()) != all.end();
    };
    if (!is_among(r_.row.holders)) return ok();
    seed_replica command{key_of(r_.row), r_.next.of.generation, r_.next.of.tree, to_.id()};
    const auto s = ctx_.server().local_view();
    for (const auto& v : r_.next.volumes)
      if (supports(*s, feature::volume_replicas) &&
          is_sync_unrecorded(*s, r_.row, {v.id}, to_.id()))
        command.volumes.push_back(v.id);
    if (is_among(r_.row.seeded) && command.volumes.empty()) return ok();
    const auto noted = ctx_.submit(by_, std::move(command));
    return noted ? ok() : status(noted.error());
  }

  /// Records the result of the sync, and logs the first of a series of failures and the next
  /// success. Failures due to an offline member are not logged, because the outage has its own log
  /// line.
  void log_result(const status& done) const {
    const bool is_online = ctx_.online().contains(to_.id());
    unsigned before = 0;
    update([&](replica_progress& now) {
      now.failed = done ? "" : done.error().detail;
      now.in_use.clear();
      before = std::exchange(now.failures, done || !is_online ? 0 : now.failures + 1);
    });
    if (r_.purpose != move_sync_phase::replicas || !is_online) return;
    if (!done && before == 0)
      ctx_.log(done.error().code == errc::changed ? "info" : "warning",
               "The " + title() + " failed: " + done.error().detail);
    if (done && before != 0) ctx_.log("info", "The " + title() + " succeeds again");
  }

  const context& ctx_;
  const caller by_;
  replication_source r_;
  const member to_;
};

/// Deletes the sync snapshots and file lists that no replica of the instance needs. Inspects the
/// instance again, because it may have changed during a long sync. Does nothing if another sync
/// holds the lock, because that sync prunes later.
void prune_store(const context& ctx, const row_key& of) {
  const auto shared = ctx.replicas().store_of(of.id);
  const auto store = storage::resource_lock::if_free(storage::lock_kind::replica_store,
                                                     std::to_string(of.id.value));
  if (!store) return;
  const auto r = inspect_instance(ctx, of);
  if (!r) return;  // the next sync reports the error
  auto all = ctx.replicas().find(of.id);
  const auto& wanted = r->row.holders;
  std::erase_if(all, [&](const auto& one) {
    const bool is_stale = !one.second.is_moving && one.second.in_use.empty() &&
                          std::count(wanted.begin(), wanted.end(), one.first) == 0;
    if (is_stale) ctx.replicas().erase(of.id, one.first);
    return is_stale;
  });
  for (const auto id : wanted) all.try_emplace(id);
  r->strategy->prune(ctx, *r, all);
}

/// Inspects an instance for a sync to its replica members.
/// @errors errc::not_found: the instance has no files
result<replication_source> inspect_for_replicas(const context& ctx, const row_key& of) {
  const auto row = ctx.server().local_view()->row<instance>(of.project, of.id);
  if (row && (row->status == instance_status::creating || row->status == instance_status::error))
    return fail(errc::not_found, "the instance is still being created, or its creation has failed");
  auto r = inspect_instance(ctx, of);
  return r && !r->volume_obstacle.empty() ? fail(errc::refused, r->volume_obstacle) : r;
}

status run_requested_sync(const context& ctx, const row_key& of, const member& to,
                          clock::time_point deadline, bool is_full) {
  const storage::resource_lock alone(storage::lock_kind::replica_sync,
                                     sync_resource(of.id, to.id()), deadline);
  if (!alone) return fail(errc::timed_out, "an earlier sync is still running: try again later");
  auto r = inspect_for_replicas(ctx, of);
  MUSTER_TRY(r);
  r->is_requested = true;
  r->is_full = is_full;
  r->deadline = deadline;
  auto by = internal_caller("replica");
  by.until = deadline;
  auto done = sync_run(ctx, std::move(by), *std::move(r), to).run();
  prune_store(ctx, of);
  return done;
}

}  // namespace

void run_scheduled_sync(const context& ctx, const row_key& of, member_id to) {
  const auto alone =
      storage::resource_lock::if_free(storage::lock_kind::replica_sync, sync_resource(of.id, to));
  const auto me = alone ? ctx.server().acting() : std::nullopt;
  const auto row = me ? me->view->row<instance>(of.project, of.id) : std::nullopt;
  auto target = me ? me->view->row<member>({}, {to.value}) : std::nullopt;
  if (!row || !target || row->owner != me->self) return;
  // The instance may have been on this member before: discard the replica status from that time.
  if (row->status == instance_status::creating) ctx.replicas().put(of.id, {});
  auto r = inspect_for_replicas(ctx, of);
  const auto why = r || r.error().code == errc::not_found ? std::string{} : r.error().detail;
  if (ctx.replicas().record_failure(of.id, why) && !why.empty())
    ctx.log("warning", "Cannot sync the replicas of instance \"" + row->name + "\": " + why);
  if (!r) return;
  ignore_error(sync_run(ctx, internal_caller("replica"), *std::move(r), *std::move(target)).run(),
               "the sync has logged it, and recorded it in the replica's status");
  prune_store(ctx, of);
}

status sync_now(const context& ctx, const row_key& of, std::optional<member_id> only, bool is_full,
                clock::time_point until) {
  const auto deadline = std::min(until, clock::now() + limits::order_time_max);
  const auto s = ctx.server().local_view();
  const auto row = s->row<instance>(of.project, of.id);
  if (!row) return fail(errc::not_found, "Instance not found");
  std::vector<member> targets;
  for (const auto id : row->holders)
    if (auto m = s->row<member>({}, {id.value}); m && (!only || id == *only))
      targets.push_back(*std::move(m));
  if (targets.empty())
    return fail(errc::bad_request, "Cannot sync instance \"" + row->name + "\": " +
                                       (only ? "that member is not one of its replica members"
                                             : "it has no replica members; set cluster.replicas"));
  std::vector<status> results(targets.size(), ok());
  rpc::run_in_parallel("requested sync", targets.size(), targets.size(), [&] {
    return [&](std::size_t n) {
      results[n] = run_requested_sync(ctx, of, targets[n], deadline, is_full);
    };
  });
  std::string failures;
  auto code = errc::unavailable;
  for (std::size_t n = 0; n < targets.size(); ++n) {
    if (results[n]) continue;
    code = results[n].error().code;
    failures += (failures.empty() ? " to \"" : "; to \"") + targets[n].name +
                "\": " + results[n].error().detail;
  }
  if (failures.empty()) return ok();
  return fail(code, "Failed to sync instance \"" + row->name + "\"" + failures);
}

status check_can_sync(const context& ctx, const instance& i) {
  const auto me = ctx.server().acting();
  if (!me || !supports(*me->view, feature::replicas))
    return fail(errc::unavailable, "not all members support replicas: upgrade them first");
  const auto pool = instances::pool_of(ctx.server().data_dir(), i.head.id);
  if (is_shared_pool(*me->view, pool)) return fail(errc::refused, "its storage pool is shared");
  if (const auto why = pool_sync_obstacle(*me->view, pool); !why.empty())
    return fail(errc::refused, why);
  const auto seen = inspect_files(ctx, *me, i);
  return seen ? ok() : status(seen.error());
}

std::chrono::milliseconds effective_interval(const context& ctx, const state_view& s,
                                             const instance& i) {
  const std::chrono::milliseconds wanted(replica_policy_of(s, i).interval_ms);
  struct statfs disk{};
  const auto directory = instances::container_directory(ctx.server().data_dir(), i.head.id);
  ::statfs(directory.c_str(), &disk);
  const auto driver_pool = storage::volume_pool_at(directory);
  if (driver_pool ? driver_pool->driver->detects_changes_quickly()
                  : has_subvolume_syncs(s, instances::pool_of(ctx.server().data_dir(), i.head.id)))
    return wanted;
  if (driver_pool || storage::shares_blocks(disk)) return std::max(wanted, interval_with_scans);
  return std::max<std::chrono::milliseconds>(wanted, storage::interval_without_shared_blocks);
}

result<sync_result> sync_for_move(const context& ctx, const caller& by, const row_key& of,
                                  const member& to, move_sync_phase purpose) {
  const auto waiting = ctx.replicas().announce_move(of.id, to.id());
  const storage::resource_lock alone(storage::lock_kind::replica_sync,
                                     sync_resource(of.id, to.id()),
                                     by.deadline_for(limits::order_time_max));
  if (!alone)
    return fail(errc::timed_out, "Timed out waiting for the running sync to \"" + to.name +
                                     "\": move the instance when that has finished");
  const auto begun = clock::now();
  auto r = inspect_instance(ctx, of);
  MUSTER_TRY(r);
  r->purpose = purpose;
  const auto s = ctx.server().local_view();
  for (const auto& v : volumes_of(*s, r->row))
    // Skip the volume: on the target, the instance uses the existing volume of the same name.
    if (has_volume_with_same_name(*s, v.row, to.id()))
      std::erase_if(r->next.volumes, [&](const auto& one) { return one.uuid == v.row.uuid; });
  if (purpose == move_sync_phase::final_sync)
    MUSTER_TRY(box::run(box::end_file_sessions{r->directory}, snapshot_timeout));
  sync_run sync(ctx, by, *std::move(r), to);
  MUSTER_TRY(sync.run());
  const auto& sent = sync.source().next;
  return sync_result{sent.number, clock::now() - begun, uuids_after_failover(sent)};
}

}  // namespace muster::replicas

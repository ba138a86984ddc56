#include "actors/replicas/idle_instances.hpp"

#include "actors/replicas/sync_strategies.hpp"
#include "schemas/attached_volumes.hpp"
#include "storage/disk/disk_job.hpp"
#include "storage/write_error_watch.hpp"

namespace muster::replicas {

namespace {

struct idle_instance {
  row_key key;
  std::shared_ptr<idle_sync> last;
  bool is_unchanged = true;
};

/// Marks the instances whose files have changed. Returns the time up to which the others have not.
clock::time_point check_driver_volumes(const storage::volume_pool& pool,
                                       std::vector<idle_instance>& all) {
  const auto as_of = clock::now();
  for (auto& one : all) one.is_unchanged = one.last->files.flush_volumes().ok();
  const bool is_flushed = pool.driver->flush(pool).ok();
  for (auto& one : all)
    one.is_unchanged = one.is_unchanged && is_flushed && !one.last->files.has_changed();
  return as_of;
}

/// Does the same as `check_driver_volumes`. Skips the subvolumes while the whole file system is
/// idle.
clock::time_point check_subvolumes(const context& ctx, const std::string& pool,
                                   std::vector<idle_instance>& all) {
  const auto flush = flush_btrfs_pool(ctx, pool, true);
  const auto newest = storage::newest_btrfs_transaction(paths::pool(ctx.server().data_dir(), pool));
  for (auto& one : all) {
    const auto clean = std::exchange(one.last->clean_transaction, flush.transaction);
    one.is_unchanged =
        flush.has_succeeded && ((newest && clean == newest) || !one.last->files.has_changed());
  }
  return flush.as_of;
}

bool has_same_records(const state_view& s, const idle_instance& one) {
  if (std::exchange(one.last->records_checked_at, s.applied()) == s.applied()) return true;
  const auto row = s.row<instance>(one.key.project, one.key.id);
  return row && summarize_records(s, *row) == one.last->records;
}

/// Returns the instances whose replicas the member has accepted as current.
std::set<object_id> send_confirmations(const context& ctx, member_id to,
                                       const std::vector<idle_instance>& all,
                                       clock::time_point as_of) {
  const auto me = ctx.server().acting();
  const auto target = me ? me->view->row<member>({}, {to.value}) : std::nullopt;
  if (!me || !target) return {};
  std::vector<calls::unchanged_replica> unchanged;
  for (const auto& one : all)
    if (one.is_unchanged && has_same_records(*me->view, one))
      unchanged.push_back({one.key.id, one.last->sync.generation, one.last->sync.number});
  if (unchanged.empty()) return {};
  const auto accepted = confirm_to_replica_member(ctx, *target, std::move(unchanged), as_of);
  return accepted ? std::set(accepted->begin(), accepted->end()) : std::set<object_id>{};
}

}  // namespace

std::string summarize_records(const state_view& s, const instance& i) {
  auto text = std::to_string(i.generation) + " " + i.tree + " " + i.image_fingerprint;
  text += " " + std::to_string(s.cluster_level());  // the next sync records the volumes' replicas
  if (i.status == instance_status::creating || i.status == instance_status::error)
    text += " incomplete";
  for (const auto id : i.holders) text += " " + std::to_string(id.value);
  for (const auto& one : s.all<instance_snapshot>(within(i))) text += " " + one.uuid;
  for (const auto& v : volumes_of(s, i)) {
    text += " " + v.pool + "/" + v.row.uuid + (v.is_shared ? " shared" : "");
    for (const auto& one : s.all<volume_snapshot>(within(v.row))) text += " " + one.uuid;
  }
  return text;
}

pool_flush flush_btrfs_pool(const context& ctx, const std::string& pool, bool may_share) {
  const std::chrono::milliseconds shared_for(may_share ? 250 : 0);
  return ctx.replicas().flush_pool(pool, clock::now() - shared_for, [&] {
    const auto directory = paths::pool(ctx.server().data_dir(), pool);
    pool_flush flush{clock::now(), storage::newest_btrfs_transaction(directory)};
    // After a failure the instances count as changed, and their syncs report the error.
    storage::disk_job job("flushing " + directory,
                          [directory] { return storage::write_error_watch(directory).sync(); });
    flush.has_succeeded = job.wait(snapshot_timeout).ok();
    return flush;
  });
}

void check_idle_instances(const context& ctx, const std::vector<sync_stream>& all) {
  std::vector<idle_instance> idle;
  for (const auto& stream : all)
    if (auto last = ctx.replicas().idle_sync_of(stream.instance.id, stream.to);
        last && last->pool == stream.idle_pool)
      idle.push_back({stream.instance, std::move(last)});
  if (idle.empty()) return;
  const auto to = all.front().to;
  const auto& first = *idle.front().last;
  std::set<object_id> confirmed;
  clock::time_point as_of;
  if (ctx.drivers().store->check_pool(first.pool)) {
    const auto& driver_pool = first.files.driver_pool();
    as_of = driver_pool ? check_driver_volumes(*driver_pool, idle)
                        : check_subvolumes(ctx, first.pool, idle);
    confirmed = send_confirmations(ctx, to, idle, as_of);
  }
  for (const auto& one : idle)
    if (confirmed.contains(one.key.id))
      ctx.replicas().record_unchanged(one.key.id, to, one.last, as_of);
    else
      ctx.replicas().update(one.key.id, to, [](replica_progress& now) { now.idle.reset(); });
}

}  // namespace muster::replicas

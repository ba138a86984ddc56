#pragma once
#include "actors/replicas/change_detector.hpp"
#include "actors/replicas/context.hpp"
#include "actors/replicas/replica_tracker.hpp"
#include "actors/replicas/sync_schedule.hpp"

/// Keeps the replicas of idle instances current without syncs. One check covers all idle instances
/// of a pool that have a replica on the same member. A check starts no process and writes nothing.
namespace muster::replicas {

/// The last sync of an instance that has not changed since. Only one check at a time uses it.
struct idle_sync {
  std::string pool;
  instances::sync_number sync;
  change_detector files;
  std::string records;  ///< the result of `summarize_records` for the sync
  log_index records_checked_at{};
  /// The files were unchanged after this btrfs transaction had been committed.
  std::optional<std::uint64_t> clean_transaction{};
};

/// Returns a text that changes whenever the cluster state requires a sync of the instance.
std::string summarize_records(const state_view& s, const instance& i);

/// Flushes a btrfs pool, because some writes can be detected only once they are on disk.
/// @param may_share whether a flush that began in the last 250 ms is sufficient
pool_flush flush_btrfs_pool(const context& ctx, const std::string& pool, bool may_share);

/// Tells the replica member which of these instances are still unchanged. All others stop being
/// idle, so that they get ordinary syncs, which report any error. Blocks the calling thread.
void check_idle_instances(const context& ctx, const std::vector<sync_stream>& all);

}  // namespace muster::replicas

#pragma once
#include "actors/replicas/outgoing_syncs.hpp"
#include "actors/replicas/replica_tracker.hpp"
#include "actors/replicas/stored_replicas.hpp"

/// The owner's sync strategies, one for each kind of pool. All functions block the calling thread.
namespace muster::replicas {

inline constexpr std::chrono::seconds snapshot_timeout{60};
struct sync_strategy;

/// Describes the files of a local instance, and the sync that is about to send them.
struct replication_source {
  instance row;
  std::string pool;
  std::string directory;
  std::string store;
  const sync_strategy* strategy = nullptr;
  move_sync_phase purpose = move_sync_phase::replicas;
  instances::sync_manifest next;
  /// Why one of the instance's volumes cannot be replicated or moved; empty if all can.
  std::string volume_obstacle;
  clock::time_point as_of;  ///< the sync includes all writes up to this time
  /// Whether an operator requested the sync. Such a sync must include all writes up to the request,
  /// so it reuses no earlier flush of the pool.
  bool is_requested = false;
  bool is_full = false;  ///< the operator has asked for a full copy
  std::shared_ptr<shared_store> shared{};
  clock::time_point deadline = clock::time_point::max();
  std::string records{};  ///< the result of `summarize_records`
  /// Set by `sync_strategy::begin` if nothing has changed, and later changes are cheap to detect.
  std::shared_ptr<idle_sync> idle{};
};

struct sync_target {
  const member& who;
  const described_replica& has;
  /// Whether to send everything, without relying on data that the member has.
  bool is_full_copy = false;
  /// Set by `sync_strategy::send` if the sync failed in a way that a full copy may avoid.
  bool needs_full_copy = false;
};

struct sent_sync {
  std::uint64_t number = 0;  ///< the sync's number; that of an earlier sync if nothing has changed
  std::uint64_t bytes = 0;
};

struct sync_strategy {
  /// Captures the files to send, and keeps `prune` from deleting them. Called with `r.shared`
  /// locked.
  status (*begin)(const context& ctx, replication_source& r, const sync_target& to);
  result<sent_sync> (*send)(const context& ctx, const caller& by, const replication_source& r,
                            sync_target& to);
  /// Deletes the snapshots or file lists that no replica member needs. Called with `r.shared`
  /// locked.
  void (*prune)(const context& ctx, const replication_source& r,
                const replica_tracker::progress_by_member& all);
};
extern const sync_strategy subvolume_syncs;
extern const sync_strategy mirror_syncs;

/// Returns a function that selects the bandwidth limit for a sync. A sync counts as a move while a
/// move of its instance to the same member is waiting for the sync.
rpc::transfer_kind_now transfer_kind_of(const context& ctx, const replication_source& r,
                                        member_id to);
/// Returns the number of the next sync, which exceeds `above` even if the clock goes back.
result<std::uint64_t> number_next_sync(const context& ctx, const replication_source& r,
                                       std::uint64_t above);
status claim_store_of(const context& ctx, const replication_source& r);
/// Asks a replica member to describe its replica.
/// @param still if not 0, also tells the member that the sync with this number still matched the
/// instance's files at `r.as_of`
result<described_replica> query_replica_member(const context& ctx, const replication_source& r,
                                               const member& to, std::uint64_t still);

/// Tells a replica member that these syncs still matched their instances at `as_of`. Returns the
/// instances for which the member has that sync.
result<std::vector<object_id>> confirm_to_replica_member(const context& ctx, const member& to,
                                                         std::vector<calls::unchanged_replica> all,
                                                         clock::time_point as_of);

/// The command of the helper process that produces a sync's data, and the size and age
/// that are announced to the receiver.
struct sync_source {
  box::request command;
  announced_sync announced{};
  /// If set, this function writes the data to a pipe in place of the helper process.
  std::function<status(int pipe)> produce{};
};
struct posted_sync {
  result<std::uint64_t> bytes;
  bool has_helper_failed = false;
  /// Whether the receiver refused the sync, for a reason other than lack of space.
  bool was_rejected = false;
};
/// Runs the helper process of `source`, and uploads its output, if any, to the member `to`. Ends
/// early if that member is no longer a replica member, or if the instance's files are replaced or
/// its owner changes.
posted_sync post_sync(const context& ctx, const caller& by, const replication_source& r,
                      const member& to, const sync_source& source);

}  // namespace muster::replicas

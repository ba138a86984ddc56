#pragma once
#include "actors/workflows/peers/transfers.hpp"
#include "actors/workflows/replicas/outgoing_syncs.hpp"
#include "actors/workflows/replicas/replica_tracker.hpp"
#include "actors/workflows/replicas/stored_replicas.hpp"

/// The owner's sync strategies, one for each kind of pool. All functions block.
namespace muster::workflows {

inline constexpr std::chrono::seconds keep_time_max{60};
struct sync_strategy;

/// A local instance's storage, and the state of its next sync.
struct replication_source {
  instance row;
  std::string pool;
  std::string directory;
  std::string store;
  const sync_strategy* way = nullptr;
  move_sync_phase purpose = move_sync_phase::replicas;
  instances::sync_manifest next;
  std::string tied;           ///< why one of its volumes cannot leave; empty: all can
  clock::time_point as_of;    ///< the sync includes all writes up to this time
  bool is_requested = false;  ///< by an operator: `as_of` must not be moved back
  std::shared_ptr<shared_store> shared{};
  clock::time_point deadline = clock::time_point::max();
};

struct sync_target {
  const member& who;
  const described_replica& has;
  bool is_full_copy = false;  ///< nothing that the member has is relied on
  /// Set by `send`: it failed in a way that a full copy may avoid.
  bool needs_full_copy = false;
};

struct sent_sync {
  std::uint64_t number = 0;  ///< an earlier one if nothing has changed
  std::uint64_t bytes = 0;
};

struct sync_strategy {
  /// Captures the state to send, and keeps `tidy` from dropping it. `r.shared` is locked.
  status (*begin)(const context& ctx, replication_source& r, const sync_target& to);
  result<sent_sync> (*send)(const context& ctx, const caller& by, const replication_source& r,
                            sync_target& to);
  /// Drops what no replica member needs. `r.shared` is locked.
  void (*tidy)(const context& ctx, const replication_source& r,
               const replica_tracker::progress_by_member& all);
};
extern const sync_strategy subvolume_syncs;
extern const sync_strategy mirror_syncs;

/// A sync counts as a move while a move of its instance to the same member waits for it.
transfer_kind_now transfer_kind_of(const context& ctx, const replication_source& r, member_id to);
std::string path_of_replica(const replication_source& r);
status claim_store_of(const context& ctx, const replication_source& r);
/// Asks a replica member to describe its replica.
/// @param still a sync that still matched the files at `r.as_of`
result<described_replica> query_replica_member(const context& ctx, const replication_source& r,
                                               const member& to, std::uint64_t still);

/// A helper process that writes a sync, and what the receiver is told about it.
struct sync_source {
  std::vector<std::string> helper;
  std::string message;
  announced_sync announced{};
};
struct posted_sync {
  result<std::uint64_t> bytes;
  bool has_helper_failed = false;
  bool was_rejected = false;  ///< by the receiver, for another reason than space
};
/// Sends what the helper writes to that member, if it writes anything. Ends early if the replica is
/// no longer wanted there, or if the instance gets other files or another owner.
posted_sync post_sync(const context& ctx, const caller& by, const replication_source& r,
                      const member& to, const sync_source& source);

}  // namespace muster::workflows

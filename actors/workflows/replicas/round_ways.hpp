#pragma once
#include "actors/workflows/peers/transfers.hpp"
#include "actors/workflows/replicas/held_replicas.hpp"
#include "actors/workflows/replicas/own_replicas.hpp"
#include "actors/workflows/replicas/replica_board.hpp"

/// The owner's sync strategies, one for each kind of pool. All functions block.
namespace muster::workflows {

inline constexpr std::chrono::seconds keep_time_max{60};
struct round_way;

/// A local instance's storage, and the state of its next sync.
struct replicated {
  instance row;
  std::string pool;
  std::string directory;
  std::string store;
  const round_way* way = nullptr;
  round_for purpose = round_for::replicas;
  instances::round_note next;
  std::string tied;           ///< why one of its volumes cannot leave; empty: all can
  clock::time_point as_of;    ///< the sync includes all writes up to this time
  bool is_requested = false;  ///< by an operator: `as_of` must not be moved back
  std::shared_ptr<shared_store> shared{};
  clock::time_point deadline = clock::time_point::max();
};

struct round_taker {
  const member& who;
  const described_replica& has;
  bool is_full_copy = false;  ///< nothing that the member has is relied on
  /// Set by `send`: it failed in a way that a full copy may avoid.
  bool needs_full_copy = false;
};

struct sent_round {
  std::uint64_t number = 0;  ///< an earlier one if nothing has changed
  std::uint64_t bytes = 0;
};

struct round_way {
  /// Captures the state to send, and keeps `tidy` from dropping it. `r.shared` is locked.
  status (*begin)(const context& ctx, replicated& r, const round_taker& to);
  result<sent_round> (*send)(const context& ctx, const caller& by, const replicated& r,
                             round_taker& to);
  /// Drops what no replica member needs. `r.shared` is locked.
  void (*tidy)(const context& ctx, const replicated& r, const replica_board::of_holders& all);
};
extern const round_way subvolume_rounds;
extern const round_way mirror_rounds;

/// A sync counts as a move while a move of its instance to the same member waits for it.
transfer_kind_now transfer_kind_of(const context& ctx, const replicated& r, member_id to);
std::string path_of_replica(const replicated& r);
status claim_store_of(const context& ctx, const replicated& r);
/// Asks a replica member to describe its replica.
/// @param still a sync that still matched the files at `r.as_of`
result<described_replica> ask_holder(const context& ctx, const replicated& r, const member& to,
                                     std::uint64_t still);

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
posted_sync post_round(const context& ctx, const caller& by, const replicated& r, const member& to,
                       const sync_source& source);

}  // namespace muster::workflows

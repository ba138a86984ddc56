#pragma once
#include "schemas/records.hpp"
#include "storage/instances/replicas_core.hpp"
#include "storage/threads/resource_lock.hpp"

#include <chrono>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <utility>

namespace muster::replicas {

struct idle_sync;

struct pool_flush {
  std::chrono::steady_clock::time_point as_of;  ///< all writes up to this time are on disk
  std::optional<std::uint64_t> transaction{};   ///< the id of a btrfs transaction that is committed
  bool has_succeeded = false;
};

/// The owner's confirmation that a replica on this member is current.
struct confirmation {
  instances::sync_number sync;
  std::chrono::steady_clock::time_point as_of;  ///< the sync matched the instance at this time
  std::chrono::steady_clock::time_point verified_at;  ///< when the replica was last found complete
  std::string store;                                  ///< the replica's directory
};

/// The status of a local instance's replica on one replica member.
struct replica_progress {
  /// The replica has everything that was written up to this time. Absent if there is no complete
  /// replica.
  std::optional<std::chrono::steady_clock::time_point> as_of{};
  instances::known_parts parts{};
  std::string failed{};     ///< why the last sync failed; empty: it succeeded
  std::uint64_t bytes = 0;  ///< size of the last sync
  std::chrono::milliseconds took{};
  /// Whether the member is the target of a move rather than a replica member.
  bool is_moving = false;
  bool has_image = true;  ///< whether the member has the replica's base image
  /// The ids of the volumes in the last complete sync, by their directory uuids.
  string_map volumes{};
  /// The version of the instance's files that `as_of` and `volumes` refer to.
  instances::file_lineage of{};
  unsigned failures = 0;  ///< consecutive failed syncs
  /// The names of the owner's btrfs snapshots that the running sync reads. They must not be
  /// deleted.
  std::vector<std::string> in_use{};
  /// No full copy is tried before this time, because the last full copy failed.
  std::chrono::steady_clock::time_point next_full_copy{};
  /// Set while the instance is idle: checks then take the place of syncs.
  std::shared_ptr<idle_sync> idle{};
};

/// The state that all syncs of one instance share on its owner. It coordinates their use of the
/// directory in which they keep their snapshots. The `resource_lock` of that directory guards the
/// fields, and is held while snapshots are taken or deleted.
struct shared_store {
  std::uint64_t newest = 0;  ///< number of the last sync for which snapshots were taken
  std::chrono::steady_clock::time_point captured_at{};
};

/// Owns the status of the replicas of this member's instances, and of the replicas that this member
/// holds for other members. Each call is atomic, and only `flush_pool` waits.
class replica_tracker {
public:
  using clock = std::chrono::steady_clock;
  using progress_by_member = std::map<member_id, replica_progress>;

  [[nodiscard]] progress_by_member find(object_id of) const;
  void put(object_id of, progress_by_member now);
  /// Changes one replica's status. `change` must be quick and must not use this object.
  void update(object_id of, member_id on, const std::function<void(replica_progress&)>& change);
  [[nodiscard]] std::shared_ptr<idle_sync> idle_sync_of(object_id of, member_id on) const;
  /// Records that an idle instance still matched the sync `last` at the time `as_of`.
  void record_unchanged(object_id of, member_id on, const std::shared_ptr<idle_sync>& last,
                        clock::time_point as_of);
  /// Returns the instances whose status has changed since the last call. Ignores idle checks that
  /// only renew the age.
  std::set<object_id> take_changed();
  void erase(object_id of, member_id on);
  /// Announces that a move of the instance to the member `to` is waiting for a sync.
  /// `has_waiting_move` returns true as long as the caller holds the returned token.
  std::shared_ptr<void> announce_move(object_id of, member_id to);
  [[nodiscard]] bool has_waiting_move(object_id of, member_id to) const;
  std::shared_ptr<shared_store> store_of(object_id of);
  /// Returns a token to hold while moving a running instance, or null if the instance is already
  /// being moved.
  std::shared_ptr<void> begin_move(object_id of);
  /// Records why the instance cannot be synced to any member; an empty `why` means that it can be.
  /// Returns whether the reason has changed.
  bool record_failure(object_id of, const std::string& why);
  [[nodiscard]] std::string sync_obstacle(object_id of) const;
  void forget(object_id of);
  void confirm(object_id held, confirmation newest);
  /// Returns the last confirmation of a replica on this member, if it is about this sync.
  [[nodiscard]] std::optional<confirmation> confirmed(object_id held,
                                                      const instances::sync_number& sync) const;

  /// Calls `flush`, unless a flush of the pool began at or after `not_before`. Returns the last
  /// flush, or a failed flush if an earlier flush hangs.
  pool_flush flush_pool(const std::string& pool, clock::time_point not_before,
                        const std::function<pool_flush()>& flush);
  /// Returns whether it is time to delete the pool's stale btrfs quota groups, which is true at
  /// most once in five minutes for each pool.
  bool may_drop_qgroups(const std::string& pool);

private:
  struct instance_entry {
    progress_by_member progress;
    std::string obstacle;
    std::optional<confirmation> held;
    // These objects live as long as a caller holds a pointer to them.
    std::weak_ptr<bool> move;
    std::map<member_id, std::weak_ptr<bool>> waiting_moves;
    std::weak_ptr<shared_store> store;

    [[nodiscard]] bool is_empty() const;
  };
  struct pool_entry {
    std::optional<pool_flush> last_flush;
    std::optional<clock::time_point> qgroups_dropped_at;
  };

  /// Returns an empty entry for an unknown instance. The caller holds the mutex.
  [[nodiscard]] const instance_entry& entry_of(object_id id) const;

  mutable std::mutex mutex_;
  std::map<object_id, instance_entry> instances_;
  std::set<object_id> changed_;
  std::map<std::string, pool_entry> pools_;
};

}  // namespace muster::replicas

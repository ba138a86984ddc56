#pragma once
#include "schemas/records.hpp"
#include "storage/disk/resource_lock.hpp"
#include "storage/instances/replicas_core.hpp"
#include "storage/threads/shared_map.hpp"

#include <chrono>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>

namespace muster::replicas {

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
};

/// The state that all syncs of one instance share on its owner. It coordinates their use of the
/// directory in which they keep their snapshots. The `resource_lock` of that directory guards the
/// fields, and is held while snapshots are taken or deleted.
struct shared_store {
  std::uint64_t newest = 0;  ///< number of the last sync for which snapshots were taken
  std::chrono::steady_clock::time_point captured_at{};
};

/// Tracks in memory the status of the replicas of this member's instances, and of the replicas that
/// this member holds for other members. Thread-safe.
class replica_tracker {
public:
  using clock = std::chrono::steady_clock;
  using progress_by_member = std::map<member_id, replica_progress>;

  [[nodiscard]] progress_by_member find(object_id of) const { return own_.get(of); }
  void put(object_id of, progress_by_member now) { own_.put(of, std::move(now)); }
  /// Changes one replica's status atomically. `change` must be quick and must not use this object.
  void update(object_id of, member_id on, const std::function<void(replica_progress&)>& change) {
    own_.update(of, [&](progress_by_member& all) { change(all[on]); });
  }
  void erase(object_id of, member_id on) {
    own_.update(of, [&](progress_by_member& all) { all.erase(on); });
  }
  /// Announces that a move of the instance to the member `to` is waiting for a sync.
  /// `has_waiting_move` returns true as long as the caller holds the returned token.
  std::shared_ptr<void> announce_move(object_id of, member_id to) {
    return shared_in(waiting_moves_, std::pair(of, to));
  }
  [[nodiscard]] bool has_waiting_move(object_id of, member_id to) const {
    return !waiting_moves_.get({of, to}).expired();
  }
  std::shared_ptr<shared_store> store_of(object_id of) { return shared_in(stores_, of); }
  /// Returns a token to hold while moving a running instance, or null if the instance is already
  /// being moved.
  std::shared_ptr<void> begin_move(object_id of) {
    bool is_new = false;
    const auto token = shared_in(moves_, of, &is_new);
    return is_new ? token : nullptr;
  }
  /// Records why the instance cannot be synced to any member; an empty `why` means that it can be.
  /// Returns whether the reason has changed.
  bool record_failure(object_id of, const std::string& why) {
    return failed_.update(of, [&](std::string& last) { return std::exchange(last, why) != why; });
  }
  [[nodiscard]] std::string sync_obstacle(object_id of) const { return failed_.get(of); }
  void forget(object_id of) {
    failed_.erase(of);
    own_.erase(of);
    held_.erase(of);
  }
  /// Records the owner's confirmation that, at the time `then`, the instance had not changed since
  /// the sync with the number `sync`.
  void confirm(object_id held, std::uint64_t sync, clock::time_point then) {
    held_.put(held, {sync, then});
  }
  [[nodiscard]] std::optional<clock::time_point> confirmed(object_id held,
                                                           std::uint64_t sync) const {
    const auto last = held_.find(held);
    return last && last->first == sync ? std::optional(last->second) : std::nullopt;
  }

  /// Flushes a pool by calling the function `sync`, because writes can be detected only once they
  /// are on disk. A recent flush for another instance of the pool is reused. Returns the time of
  /// the last flush.
  /// @param not_before a flush that began before this time is not reused
  clock::time_point flush_pool(const std::string& pool, clock::time_point not_before,
                               const std::function<void()>& sync) {
    const storage::resource_lock one_at_a_time("flush of pool " + pool);
    if (const auto at = pool_flushes_.find(pool); at && *at >= not_before) return *at;
    const auto begun = clock::now();
    sync();
    pool_flushes_.put(pool, begun);
    return begun;
  }

  /// Returns whether it is time to delete the pool's stale btrfs quota groups, which is true at
  /// most once in five minutes for each pool.
  bool may_drop_qgroups(const std::string& pool) {
    return !has_dropped_qgroups_.update(pool, [](bool& has) { return std::exchange(has, true); });
  }

private:
  /// Returns the shared object for `key`, and creates it if necessary. The object lives as long as
  /// a caller holds a pointer to it.
  template <class Key, class Value>
  static std::shared_ptr<Value> shared_in(storage::shared_map<Key, std::weak_ptr<Value>>& all,
                                          const Key& key, bool* is_new = nullptr) {
    all.erase_if([](const Key&, const auto& one) { return one.expired(); });
    return all.update(key, [&](std::weak_ptr<Value>& known) {
      auto found = known.lock();
      if (is_new) *is_new = !found;
      if (!found) known = found = std::make_shared<Value>();
      return found;
    });
  }

  storage::shared_map<std::string, clock::time_point> pool_flushes_;
  storage::shared_map<std::string, bool> has_dropped_qgroups_{std::chrono::minutes(5)};
  storage::shared_map<object_id, std::weak_ptr<bool>> moves_;
  storage::shared_map<object_id, progress_by_member> own_;
  storage::shared_map<object_id, std::string> failed_;
  storage::shared_map<std::pair<object_id, member_id>, std::weak_ptr<bool>> waiting_moves_;
  storage::shared_map<object_id, std::weak_ptr<shared_store>> stores_;
  storage::shared_map<object_id, std::pair<std::uint64_t, clock::time_point>> held_;
};

}  // namespace muster::replicas

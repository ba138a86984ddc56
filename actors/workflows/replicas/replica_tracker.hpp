#pragma once
#include "actors/instances/replicas/replicas_core.hpp"
#include "schemas/records.hpp"

#include <chrono>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <utility>

namespace muster::workflows {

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
/// directory in which they keep their snapshots.
struct shared_store {
  /// Held while snapshots are taken or deleted; also guards the other fields.
  std::timed_mutex lock;
  std::uint64_t newest = 0;  ///< number of the last sync for which snapshots were taken
  std::chrono::steady_clock::time_point captured_at{};
};

/// Tracks in memory the status of the replicas of this member's instances, and of the replicas that
/// this member holds for other members. Thread-safe.
class replica_tracker {
public:
  using clock = std::chrono::steady_clock;
  using progress_by_member = std::map<member_id, replica_progress>;

  [[nodiscard]] progress_by_member find(object_id of) const {
    const std::lock_guard guard(lock_);
    const auto at = own_.find(of);
    return at == own_.end() ? progress_by_member{} : at->second;
  }
  void put(object_id of, progress_by_member now) {
    const std::lock_guard guard(lock_);
    own_[of] = std::move(now);
  }
  /// Changes one replica's status atomically. `change` must be quick and must not use this object.
  void update(object_id of, member_id on, const std::function<void(replica_progress&)>& change) {
    const std::lock_guard guard(lock_);
    change(own_[of][on]);
  }
  void erase(object_id of, member_id on) {
    const std::lock_guard guard(lock_);
    own_[of].erase(on);
  }
  /// Returns the mutex that is held during a sync of the instance `of` to the member `to`.
  std::shared_ptr<std::timed_mutex> sync_mutex_of(object_id of, member_id to) {
    return shared_in(sync_mutexes_, std::pair(of, to));
  }
  /// Announces that a move of the instance to the member `to` is waiting for a sync.
  /// `has_waiting_move` returns true as long as the caller holds the returned token.
  std::shared_ptr<void> announce_move(object_id of, member_id to) {
    return shared_in(waiting_moves_, std::pair(of, to));
  }
  [[nodiscard]] bool has_waiting_move(object_id of, member_id to) const {
    const std::lock_guard guard(lock_);
    const auto at = waiting_moves_.find({of, to});
    return at != waiting_moves_.end() && !at->second.expired();
  }
  std::shared_ptr<shared_store> store_of(object_id of) { return shared_in(stores_, of); }
  /// Returns a token to hold while moving a running instance, or null if the instance is already
  /// being moved.
  std::shared_ptr<void> begin_move(object_id of) {
    const std::lock_guard guard(lock_);
    std::erase_if(moves_, [](const auto& one) { return one.second.expired(); });
    const auto mine = std::make_shared<object_id>(of);
    return moves_.emplace(of, mine).second ? mine : nullptr;
  }
  /// Records why the instance cannot be synced to any member; an empty `why` means that it can be.
  /// Returns whether the reason has changed.
  bool record_failure(object_id of, const std::string& why) {
    const std::lock_guard guard(lock_);
    return std::exchange(failed_[of], why) != why;
  }
  [[nodiscard]] std::string sync_obstacle(object_id of) const {
    const std::lock_guard guard(lock_);
    const auto at = failed_.find(of);
    return at == failed_.end() ? std::string{} : at->second;
  }
  void forget(object_id of) {
    const std::lock_guard guard(lock_);
    failed_.erase(of);
    own_.erase(of);
    held_.erase(of);
  }
  /// Records the owner's confirmation that, at the time `then`, the instance had not changed since
  /// the sync with the number `sync`.
  void confirm(object_id held, std::uint64_t sync, clock::time_point then) {
    const std::lock_guard guard(lock_);
    held_[held] = {sync, then};
  }
  [[nodiscard]] std::optional<clock::time_point> confirmed(object_id held,
                                                           std::uint64_t sync) const {
    const std::lock_guard guard(lock_);
    const auto at = held_.find(held);
    return at == held_.end() || at->second.first != sync ? std::nullopt
                                                         : std::optional(at->second.second);
  }

  /// Flushes a pool by calling the function `sync`, because writes can be detected only once they
  /// are on disk. A recent flush for another instance of the pool is reused. Returns the time of
  /// the last flush.
  /// @param not_before a flush that began before this time is not reused
  clock::time_point flush_pool(const std::string& pool, clock::time_point not_before,
                               const std::function<void()>& sync) {
    std::unique_lock guard(lock_);
    auto& [turn, at] = pool_flushes_[pool];
    guard.unlock();
    const std::lock_guard one_at_a_time(turn);
    if (at != clock::time_point{} && at >= not_before) return at;
    const auto begun = clock::now();
    sync();
    return at = begun;
  }

  /// Returns whether it is time to delete the pool's stale btrfs quota groups, which is true at
  /// most once in five minutes for each pool.
  bool may_drop_qgroups(const std::string& pool) {
    constexpr std::chrono::minutes between{5};
    const std::lock_guard guard(lock_);
    auto& at = qgroups_dropped_at_[pool];
    const bool is_due = at == clock::time_point{} || clock::now() - at > between;
    if (is_due) at = clock::now();
    return is_due;
  }

private:
  /// Returns the shared object for `key`, and creates it if necessary. The object lives as long as
  /// a caller holds a pointer to it.
  template <class Key, class Value>
  std::shared_ptr<Value> shared_in(std::map<Key, std::weak_ptr<Value>>& all, const Key& key) {
    const std::lock_guard guard(lock_);
    std::erase_if(all, [](const auto& one) { return one.second.expired(); });
    auto found = all[key].lock();
    if (!found) all[key] = found = std::make_shared<Value>();
    return found;
  }

  mutable std::mutex lock_;
  std::map<std::string, std::pair<std::mutex, clock::time_point>> pool_flushes_;
  std::map<std::string, clock::time_point> qgroups_dropped_at_;
  std::map<object_id, std::weak_ptr<void>> moves_;
  std::map<object_id, progress_by_member> own_;
  std::map<object_id, std::string> failed_;
  std::map<std::pair<object_id, member_id>, std::weak_ptr<std::timed_mutex>> sync_mutexes_;
  std::map<std::pair<object_id, member_id>, std::weak_ptr<bool>> waiting_moves_;
  std::map<object_id, std::weak_ptr<shared_store>> stores_;
  std::map<object_id, std::pair<std::uint64_t, clock::time_point>> held_;
};

}  // namespace muster::workflows

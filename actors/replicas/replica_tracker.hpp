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

/// Tracks in memory the status of the replicas of this member's instances, and of the replicas that
/// this member holds for other members. Thread-safe.
class replica_tracker {
public:
  using clock = std::chrono::steady_clock;
  using progress_by_member = std::map<member_id, replica_progress>;

  [[nodiscard]] progress_by_member find(object_id of) const { return own_.get(of); }
  void put(object_id of, progress_by_member now) {
    own_.put(of, std::move(now));
    changed_.put(of, true);
  }
  /// Changes one replica's status atomically. `change` must be quick and must not use this object.
  void update(object_id of, member_id on, const std::function<void(replica_progress&)>& change) {
    own_.update(of, [&](progress_by_member& all) { change(all[on]); });
    changed_.put(of, true);
  }
  [[nodiscard]] std::shared_ptr<idle_sync> idle_sync_of(object_id of, member_id on) {
    return own_.update(
        of, [&](progress_by_member& all) { return all.contains(on) ? all.at(on).idle : nullptr; });
  }
  /// Records that an idle instance still matched the sync `last` at the time `as_of`.
  void record_unchanged(object_id of, member_id on, const std::shared_ptr<idle_sync>& last,
                        clock::time_point as_of) {
    own_.update(of, [&](progress_by_member& all) {
      if (const auto at = all.find(on); at != all.end() && at->second.idle == last)
        at->second.as_of = std::max(at->second.as_of.value_or(as_of), as_of);
    });
  }
  /// Returns the instances whose status has changed since the last call. Ignores idle checks that
  /// only renew the age.
  std::vector<object_id> take_changed() {
    std::vector<object_id> all;
    changed_.erase_if([&](object_id id, bool) {
      all.push_back(id);
      return true;
    });
    return all;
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
    const bool is_new =
        failed_.update(of, [&](std::string& last) { return std::exchange(last, why) != why; });
    if (is_new) changed_.put(of, true);
    return is_new;
  }
  [[nodiscard]] std::string sync_obstacle(object_id of) const { return failed_.get(of); }
  void forget(object_id of) {
    failed_.erase(of);
    own_.erase(of);
    held_.erase(of);
    changed_.put(of, true);
  }
  void confirm(object_id held, confirmation newest) { held_.put(held, std::move(newest)); }
  /// Returns the last confirmation of a replica on this member, if it is about this sync.
  [[nodiscard]] std::optional<confirmation> confirmed(object_id held,
                                                      const instances::sync_number& sync) const {
    const auto last = held_.find(held);
    return last && last->sync == sync ? last : std::nullopt;
  }

  /// Calls `flush`, unless a flush of the pool began at or after `not_before`. Returns the last
  /// flush.
  pool_flush flush_pool(const std::string& pool, clock::time_point not_before,
                        const std::function<pool_flush()>& flush) {
    const storage::resource_lock one_at_a_time("flush of pool " + pool);
    if (const auto last = pool_flushes_.find(pool); last && last->as_of >= not_before) return *last;
    const auto done = flush();
    pool_flushes_.put(pool, done);
    return done;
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

  storage::shared_map<std::string, pool_flush> pool_flushes_;
  storage::shared_map<object_id, bool> changed_;
  storage::shared_map<std::string, bool> has_dropped_qgroups_{std::chrono::minutes(5)};
  storage::shared_map<object_id, std::weak_ptr<bool>> moves_;
  storage::shared_map<object_id, progress_by_member> own_;
  storage::shared_map<object_id, std::string> failed_;
  storage::shared_map<std::pair<object_id, member_id>, std::weak_ptr<bool>> waiting_moves_;
  storage::shared_map<object_id, std::weak_ptr<shared_store>> stores_;
  storage::shared_map<object_id, confirmation> held_;
};

}  // namespace muster::replicas

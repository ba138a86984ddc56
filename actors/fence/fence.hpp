#pragma once
#include "actors/host/limits/guard_board.hpp"
#include "actors/state/healing_conditions.hpp"
#include "schemas/acting_member.hpp"
#include "schemas/commands.hpp"
#include "storage/threads/resource_lock.hpp"

#include <atomic>
#include <chrono>
#include <functional>
#include <memory>
#include <mutex>

namespace muster::fence {

struct fence_settings {
  std::string data_dir;
  std::function<std::optional<acting_member>()> acting;
  /// Waits for a read that a quorum has confirmed after it was asked.
  std::function<status()> readable;
  std::function<status(command_body)> write;
};

/// Keeps the lease of this member while `cluster.healing_threshold` is set. Thread-safe.
class fence {
public:
  explicit fence(fence_settings with) : with_(std::move(with)) {}
  /// Gives the time to the next look. Blocks.
  std::chrono::milliseconds look();
  /// Before an instance starts here. @errors errc::unavailable: nobody could end it in time
  status admit(const state_view& s, const instance& i);
  /// Records that this daemon stops on purpose, and extends the lease to the grace time. Afterwards
  /// no protected instance starts, and no lease is renewed. Idempotent. Blocks.
  /// @errors the record was not written, so the guard stops the instances when the lease expires
  status stand_down();
  /// After `stand_down`, records that no instance runs on this member, and ends the guard. Blocks.
  /// @param unsynced the instances whose last sync has failed
  status record_stopped_instances(const std::set<object_id>& unsynced);
  /// Checks that the guard stops no instance before the end of the current suspension.
  status check_suspended();
  /// How often the guard has ended containers here.
  std::uint64_t ends();
  /// Returns whether this member has a lease that has expired.
  bool has_expired_lease();

private:
  /// Returns whether this member stops its protected instances when it loses the quorum.
  bool is_armed();
  status write_own_keys(member_id self, string_map changes);
  status extend_lease(const acting_member& me, std::uint64_t length_ms, string_map with_keys);
  status give_up_lease(member_id self, string_map with_keys);
  void follow_suspension(const acting_member& me, std::uint64_t lease_ms);
  void erase_ended_records(const acting_member& me);
  void note_alive(const acting_member& me);
  void unguard_recreated(const acting_member& me);
  status open();
  [[nodiscard]] storage::resource_lock lock_turn() const;  ///< one look at a time
  std::chrono::milliseconds turn();
  void set_until(std::uint64_t ms);
  status renew(const acting_member& me, std::uint64_t lease_ms);
  void mark(const acting_member& me);
  void confirm_fencing(const row_key& of);
  std::vector<instance> update_guarded(member_id self);
  void disarm_unneeded_guard();
  status note_lease(member_id self, std::uint64_t lease_ms);
  void ensure_guard();
  void release_guard();
  void configure_watchdog(const acting_member& me);
  void report_earlier_fence(const acting_member& me);
  void report_lease(const acting_member& me, bool has_expired);

  fence_settings with_;
  std::mutex lock_;  ///< of what the guard is told
  std::optional<guard_board> board_;
  std::atomic<bool> stands_down_ = false;      ///< no lease is noted or renewed any more
  bool has_stood_down_ = false;                ///< the planned stop is recorded
  std::optional<std::uint64_t> extended_for_;  ///< the end of the suspension that the lease covers
  std::uint64_t extended_until_ms_ = 0;        ///< by the guard's clock
  bool is_told_ = false;                       ///< that no lease could be renewed
  bool has_looked_ = false;                    ///< for a fence from before this run
  /// The cluster and log index for which the guard's list and all marks are up to date.
  std::pair<std::string, log_index> guarded_at_;
  std::string fenced_;  ///< the instances that were stopped, until the history has them
};

}  // namespace muster::fence

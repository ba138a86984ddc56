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
  /// This member ends on purpose: its containers are nobody else's, however long it takes. Final.
  /// Blocks.
  void stand_down();
  /// How often the guard has ended containers here.
  std::uint64_t ends();
  /// Returns whether this member has a lease that has expired.
  bool has_expired_lease();
  /// Returns whether this member stops its protected instances when it loses the quorum.
  bool is_armed();

private:
  status open();
  [[nodiscard]] storage::resource_lock lock_turn() const;  ///< one look at a time
  std::chrono::milliseconds turn();
  void set_until(std::uint64_t ms);
  status renew(const acting_member& me, std::uint64_t lease_ms);
  void mark(const acting_member& me);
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
  std::atomic<bool> stands_down_ = false;  ///< no lease is noted or renewed any more
  bool is_told_ = false;                   ///< that no lease could be renewed
  bool has_looked_ = false;                ///< for a fence from before this run
  /// The cluster and log index for which the guard's list and all marks are up to date.
  std::pair<std::string, log_index> guarded_at_;
  std::string fenced_;  ///< the instances that were stopped, until the history has them
};

}  // namespace muster::fence

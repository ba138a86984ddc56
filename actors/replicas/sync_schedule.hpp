#pragma once
#include "schemas/records.hpp"

#include <chrono>
#include <map>
#include <optional>
#include <set>
#include <vector>

/// Decides when each sync starts. Does no I/O.
namespace muster::replicas {

/// The syncs of one instance to one replica member.
struct sync_stream {
  row_key instance;
  member_id to;
  /// A text that summarizes the state of the instance and of the replica member. When the text
  /// changes, the next sync starts without waiting for the interval.
  std::string trigger{};
  std::chrono::milliseconds interval{};
  /// Whether the member still lacks a complete replica of the current files.
  bool is_first = false;
  /// The instance's pool if the instance is idle, and needs checks instead of syncs; otherwise
  /// empty.
  std::string idle_pool{};
  bool is_postponed = false;  ///< no sync starts for now
};

/// Returns the time from the start of one sync to the start of the next.
/// @param is_usable whether a failover could use the replica as it is
/// @param failures the number of consecutive failed syncs
std::chrono::milliseconds sync_delay(std::chrono::milliseconds interval, bool is_usable,
                                     unsigned failures);

/// Schedules syncs, at most one at a time for each instance and replica member. Limits concurrency
/// so that slow members and large first syncs cannot take all slots.
class sync_schedule {
public:
  using time_point = std::chrono::steady_clock::time_point;
  /// Returns the entries of `all` whose next sync is to start now. Forgets the last start time of
  /// any `sync_stream` that is not in `all`.
  std::vector<sync_stream> start_due(const std::vector<sync_stream>& all, time_point now);
  void ended(object_id instance_id, member_id to) { running_.erase({instance_id, to}); }
  /// Returns the idle entries of `all` that are to be checked now, grouped by replica member and
  /// pool. Checks fall on multiples of the interval, so that many instances share one check.
  std::vector<std::vector<sync_stream>> start_checks(const std::vector<sync_stream>& all,
                                                     time_point now);
  void check_ended(member_id to, const std::string& pool) { checking_.erase({to, pool}); }
  /// Returns the first time after `now` at which a sync or a check becomes due.
  [[nodiscard]] time_point next_due(const std::vector<sync_stream>& all, time_point now) const;

private:
  using stream_id = std::pair<object_id, member_id>;
  struct started {
    time_point at;
    std::string trigger;
    bool is_first = false;
    time_point checked_at = at;
  };
  struct next_step {
    time_point at;
    bool is_check = false;
  };
  [[nodiscard]] next_step next_step_of(const sync_stream& stream) const;
  void forget_others(const std::vector<sync_stream>& all);
  [[nodiscard]] bool has_slot(const sync_stream& stream, time_point now) const;

  std::map<stream_id, started> last_;
  std::map<stream_id, started> running_;
  std::set<std::pair<member_id, std::string>> checking_;
};

}  // namespace muster::replicas

#pragma once
#include "schemas/records.hpp"

#include <chrono>
#include <map>
#include <optional>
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
  std::vector<sync_stream> start_due(std::vector<sync_stream> all, time_point now);
  void ended(object_id instance_id, member_id to) { running_.erase({instance_id, to}); }

private:
  using stream_id = std::pair<object_id, member_id>;
  struct started {
    time_point at;
    std::string trigger;
    bool is_first = false;
  };
  [[nodiscard]] time_point due_at(const sync_stream& stream) const;
  [[nodiscard]] bool has_slot(const sync_stream& stream, time_point now) const;

  std::map<stream_id, started> last_;
  std::map<stream_id, started> running_;
};

}  // namespace muster::replicas

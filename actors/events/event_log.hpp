#pragma once
#include "schemas/state_view.hpp"
#include "storage/threads/channel.hpp"
#include "storage/threads/tasks.hpp"

#include <atomic>
#include <functional>
#include <map>
#include <memory>

namespace muster::events {

/// Writes the line of a lifecycle event to the daemon log. All events are logged through this
/// function.
/// @param location the name of the member that received the request
void log_event(const event& e, std::string_view location);

/// The local member, whose events are logged as it applies Raft log entries.
struct logging_member {
  /// The member's cluster state; null while no member is running.
  std::unique_ptr<state_view> view;
  member_id self;
  /// The index of the last Raft log entry whose events an earlier run of the daemon has already
  /// logged.
  log_index replayed_to;
};

/// Logs the events that this member applies. A dedicated thread collects and formats the events, so
/// that a write to the cluster state waits neither for the formatting nor for a thread to wake.
/// Thread-safe.
class event_log {
public:
  explicit event_log(std::function<logging_member()> member_now);
  ~event_log() { stop(); }
  event_log(const event_log&) = delete;
  event_log& operator=(const event_log&) = delete;

  /// Queues the events for logging. Does not block.
  void put(const std::vector<event>& events);
  /// Logs the queued events and stops the logging thread.
  void stop();

private:
  void run();
  void write(std::vector<event>& events);
  const std::string& name_of_member(const state_view* view, member_id id);

  std::function<logging_member()> member_now_;
  storage::channel<event> queued_;
  std::atomic<std::size_t> dropped_ = 0;
  std::atomic<bool> is_stopping_ = false;
  // Only the logging thread uses `first_logged_` and `names_`. Both fields stay valid when the
  // local cluster member stops running.
  std::optional<log_index> first_logged_;
  std::map<member_id, std::string> names_;
  storage::task<> writer_;
};

}  // namespace muster::events

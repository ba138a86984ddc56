#pragma once
#include "schemas/state_view.hpp"

#include <condition_variable>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <thread>

namespace muster::events {

/// Writes the line of a lifecycle event to the daemon log. Every event takes this path.
/// @param location the name of the member that was asked
void log_event(const event& e, std::string_view location);

/// The member whose applied events are logged.
struct logging_member {
  std::unique_ptr<state_view> view;  ///< null: no member runs
  member_id self;
  log_index replayed_to;  ///< an earlier run has logged the events up to this entry
};

/// Logs the events that this member applies. They are gathered and worded on a thread of its own,
/// so that a write waits neither for the wording nor for a thread to wake. Thread-safe.
class event_log {
public:
  explicit event_log(std::function<logging_member()> member_now);
  ~event_log() { stop(); }
  event_log(const event_log&) = delete;
  event_log& operator=(const event_log&) = delete;

  /// Queues events. Does not block.
  void put(const std::vector<event>& events);
  /// Logs what is queued, and ends the thread.
  void stop();

private:
  void run();
  void write(std::vector<event>& events);
  const std::string& name_of_member(const state_view* view, member_id id);

  std::function<logging_member()> member_now_;
  std::mutex lock_;
  std::condition_variable changed_;
  std::vector<event> queued_;
  std::size_t dropped_ = 0;
  bool is_stopping_ = false;
  // Used by the thread only. They stay valid when the member stops.
  std::optional<log_index> first_logged_;
  std::map<member_id, std::string> names_;
  std::thread thread_;
};

}  // namespace muster::events

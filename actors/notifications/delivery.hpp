#pragma once
#include "actors/node/local_member.hpp"
#include "actors/notifications/outbox.hpp"
#include "storage/threads/channel.hpp"
#include "storage/threads/tasks.hpp"

namespace muster::notifications {

/// Returns a lifecycle event in the format of /1.0/events.
using event_renderer = std::function<std::string(const event&, const std::string& location)>;

/// Delivers to one target from a thread of its own, so that a target that hangs delays nothing
/// else. The leader delivers the event history; every member delivers its own entries.
/// Notifications, stored events and log lines have separate queues.
class delivery {
public:
  /// @param predecessor the stopped delivery for the former keys of the target, whose queues this
  /// delivery takes over; may be null
  delivery(node::local_member& server, logging_target target, object_id cursor_id,
           event_renderer render, const delivery* predecessor);

  [[nodiscard]] const logging_target& target() const { return target_; }
  [[nodiscard]] object_id cursor_id() const { return cursor_id_; }
  /// Queues an entry that is not in the event history. Does not block.
  void offer(entry one);
  /// Returns whether all notifications that were offered have been delivered or given up.
  [[nodiscard]] bool are_alerts_sent() const {
    return queues_->alerts_sent == queues_->alerts_offered;
  }
  /// Ends the thread and waits for it.
  void stop();
  [[nodiscard]] bool is_stopped() const { return is_stopped_; }

private:
  static constexpr std::size_t queued_entries_max = 10'000;

  /// What outlasts a change of the target's keys.
  struct queues {
    storage::channel<entry> lines{queued_entries_max};
    storage::channel<entry> alerts{outbox::entries_max};  ///< never displaced by log lines
    std::atomic<std::uint64_t> dropped = 0;
    std::atomic<std::uint64_t> alerts_offered = 0;
    std::atomic<std::uint64_t> alerts_sent = 0;
    // For the thread only.
    std::vector<entry> unsent_lines;
    outbox notifications;
    outbox events;
    bool has_cursor = false;              ///< this member leads, and has read the target's cursor
    std::uint64_t last_notification = 0;  ///< the history was searched for notifications up to here
    std::uint64_t last_event = 0;         ///< the history was searched for events up to here
    std::uint64_t failures = 0;           ///< consecutive passes in which the target has failed
    bool is_working = false;  ///< the target has accepted a message since its last failure
    bool has_unstored_progress = false;
  };

  void run(const std::stop_token& stop);
  void adapt_queues();
  void follow_cursor(const state_view& s, const std::optional<delivery_cursor>& cursor);
  [[nodiscard]] outbox::message notification_for(const state_view& s, const event& e) const;
  [[nodiscard]] std::string location_of(const state_view& s, const event& e) const;
  bool read_notifications(const state_view& s);
  bool read_events(const state_view& s);
  void take_alerts();
  outbox::progress send_lines(const logging_target& to);
  outbox::progress send_all(const logging_target& to);
  [[nodiscard]] std::uint64_t last_finished_event() const;
  void store_cursor();
  bool report_abandoned();
  void report_health(const std::optional<receipt>& failure);

  node::local_member& server_;
  const logging_target target_;
  const object_id cursor_id_;
  const event_renderer render_;
  const std::shared_ptr<queues> queues_;
  std::uint64_t line_failures_ = 0;
  bool is_stopped_ = false;
  storage::task<> sender_;
};

}  // namespace muster::notifications

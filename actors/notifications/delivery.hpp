#pragma once
#include "actors/node/local_member.hpp"
#include "actors/notifications/logging_target.hpp"
#include "storage/threads/channel.hpp"
#include "storage/threads/tasks.hpp"

#include <span>

namespace muster::notifications {

/// Returns a lifecycle event in the format of /1.0/events.
using event_renderer = std::function<std::string(const event&, const std::string& location)>;

/// Delivers to one target from a thread of its own, so that a target that hangs delays nothing
/// else. The leader delivers the event history; every member delivers its own entries.
class delivery {
public:
  delivery(node::local_member& server, logging_target target, event_renderer render);

  [[nodiscard]] const logging_target& target() const { return target_; }
  /// Queues an entry that is not in the event history. Does not block.
  void offer(entry one);
  /// Ends the thread and waits for it.
  void stop() { sender_ = {}; }

private:
  using clock = std::chrono::steady_clock;
  static constexpr std::size_t queued_entries_max = 10'000;

  void run(const std::stop_token& stop);
  status deliver_history(const logging_target& to);
  status deliver_own(const logging_target& to);
  status attempt(const logging_target& to, std::span<const entry> entries, bool is_stored);
  [[nodiscard]] std::optional<entry> entry_for(const state_view& s, const event& e) const;
  void report();

  node::local_member& server_;
  const logging_target target_;
  const event_renderer render_;
  storage::channel<entry> queued_{queued_entries_max};
  storage::channel<entry> queued_alerts_;  ///< never displaced by log lines
  std::atomic<std::uint64_t> dropped_ = 0;
  // For the thread only.
  std::vector<entry> unsent_;
  std::uint64_t position_ = 0;   ///< the last event that was delivered or not wanted
  std::uint64_t delivered_ = 0;  ///< the last event that was delivered
  std::uint64_t failures_ = 0;   ///< consecutive failed attempts
  status last_outcome_ = ok();
  storage::task<> sender_;
};

}  // namespace muster::notifications

#pragma once
#include "actors/notifications/logging_target.hpp"
#include "actors/notifications/receipt.hpp"

#include <functional>
#include <list>
#include <set>

namespace muster::notifications {

/// The messages that wait for one target. Decides which message is sent next, to whom, and when it
/// is given up. Does no I/O of its own.
///
/// Messages are sent in order, and all of them wait while the target fails. A message that fails
/// while the target works is set aside, and is retried at growing intervals.
class outbox {
public:
  using clock = std::chrono::steady_clock;
  static constexpr std::size_t entries_max = 256;

  struct message {
    std::vector<entry> entries;
    std::uint64_t event_number = 0;  ///< of the first entry; zero if it is not in the history
    std::string problem_id{};        ///< a recipient gets the messages about a problem in order
    std::set<std::string> done{};    ///< the recipients that have accepted or rejected the message
    receipt last{};                  ///< of the last attempt that has failed
    std::uint64_t failures = 0;
    std::uint64_t refusals = 0;   ///< the failures that count towards giving up
    std::uint64_t deferrals = 0;  ///< the failures since the message was set aside
    std::optional<clock::time_point> set_aside_at{};
    clock::time_point retry_at{};

    [[nodiscard]] bool is_notification() const { return entries.front().type == "warning"; }
  };
  struct progress {
    bool has_delivered = false;
    bool is_unfinished = false;      ///< further messages are due
    std::optional<receipt> failure;  ///< of the target as a whole
  };
  /// Sends a message to some recipients, and returns one receipt for each.
  using sender =
      std::function<std::vector<receipt>(const message&, const std::vector<std::string>&)>;

  /// Sends the messages that are due, for about a second.
  progress flush(const logging_target& to, const sender& send, clock::time_point now);
  /// Returns whether another message may be added. If necessary, gives up the oldest message that
  /// the target has refused while it worked.
  bool make_room();

  std::list<message> waiting;
  /// The messages that were given up for at least one recipient. The caller removes them.
  std::vector<message> abandoned;

private:
  struct pass;
  [[nodiscard]] std::vector<std::string> due_recipients(const pass& p, const message& one) const;
  std::optional<receipt> attempt(pass& p, message& one);
  bool probe_behind(pass& p, const message& stuck);
  void set_aside_before(const pass& p, const message& delivered);
  void abandon(message& one, const std::vector<std::string>& recipients);
};

}  // namespace muster::notifications

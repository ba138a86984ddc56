#pragma once
#include "actors/notifications/formats.hpp"
#include "actors/problems/problem_monitor.hpp"

namespace muster::notifications {

/// Detects on each member that the quorum is lost, which no leader can announce, and adds the loss
/// to the history afterwards. Of the members that still reach each other, only the oldest reports.
class quorum_watch {
public:
  quorum_watch(node::local_member& server, problems::survey_function survey);

  /// Returns the notification that is due, if any.
  /// @param are_alerts_sent whether all targets have the notifications that were returned earlier
  std::optional<notification> check(bool has_quorum, bool are_alerts_sent);

private:
  using clock = std::chrono::steady_clock;

  std::optional<notification> on_quorum();
  std::optional<notification> on_lost_quorum();
  void write_history();
  void store_alert(bool is_unsent);

  node::local_member& server_;
  problems::survey_function survey_;
  /// When the member last had a quorum, or else when the member started.
  clock::time_point last_quorum_at_ = clock::now();
  bool has_had_quorum_ = false;
  /// When the quorum was lost, if the history has yet to record that loss; otherwise 0.
  std::uint64_t lost_ms_ = 0;
  std::string unreachable_;
  std::optional<event> unwritten_;
  /// Identifies the reported loss, and begins with its time. It is kept on disk across restarts.
  std::string open_id_;
  bool is_stored_as_unsent_ = false;
  /// Whether musterd was restarted before all targets had received the message.
  bool repeats_opening_ = false;
};

}  // namespace muster::notifications

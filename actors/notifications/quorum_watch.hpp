#pragma once
#include "actors/node/local_member.hpp"
#include "actors/notifications/formats.hpp"

namespace muster::notifications {

/// Detects on each member that the quorum is lost, which no leader can announce. Of the members
/// that still reach each other, only the oldest reports.
class quorum_watch {
public:
  explicit quorum_watch(const node::local_member& server);

  /// Returns the notification that is due, if any.
  std::optional<notification> check(bool has_quorum);

private:
  using clock = std::chrono::steady_clock;

  const node::local_member& server_;
  clock::time_point reports_at_;
  std::string open_id_;  ///< of the reported loss; kept on disk across restarts
};

}  // namespace muster::notifications

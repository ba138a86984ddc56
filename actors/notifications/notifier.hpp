#pragma once
#include "actors/notifications/delivery.hpp"
#include "actors/notifications/heartbeat.hpp"
#include "actors/notifications/problem_tracker.hpp"
#include "actors/notifications/quorum_watch.hpp"
#include "storage/threads/published.hpp"
#include "storage/threads/tasks.hpp"

namespace muster::notifications {

/// Passes events that are not in the history to the logging targets. Thread-safe, and never blocks.
class live_feed {
public:
  /// @param type "logging" or "network-acl"
  /// @param render returns the event as JSON; only called if a target wants the event
  void offer_line(const char* type, log_level level,
                  const std::function<std::string()>& render) const;
  void offer_lifecycle(const event& e, const std::function<std::string()>& render) const;

private:
  friend class notifier;
  using delivery_map = std::map<std::string, std::shared_ptr<delivery>>;
  storage::published<const delivery_map> deliveries_{std::make_shared<delivery_map>()};
};

/// Runs a delivery for each logging target, and watches the quorum. On the leader, also announces
/// problems and sends the heartbeat.
class notifier {
public:
  notifier(node::local_member& server, live_feed& feed, event_renderer render,
           problems::survey_function survey)
      : server_(server),
        feed_(feed),
        render_(std::move(render)),
        quorum_(server, std::move(survey)) {}
  ~notifier() { replace_deliveries({}); }
  notifier(const notifier&) = delete;
  notifier& operator=(const notifier&) = delete;

  /// Returns the delay until the next call.
  std::chrono::milliseconds reconcile(bool has_quorum);

private:
  void update_deliveries(const state_view& s, const string_map& config, bool leads);
  void replace_deliveries(const live_feed::delivery_map& next);
  void update_heartbeat(const string_map& config, bool leads);

  node::local_member& server_;
  live_feed& feed_;
  event_renderer render_;
  quorum_watch quorum_;
  problem_tracker problems_;
  heartbeat_settings heartbeat_;
  storage::task<> heartbeat_sender_;
};

}  // namespace muster::notifications

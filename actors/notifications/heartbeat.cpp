#include "actors/notifications/heartbeat.hpp"

#include "actors/notifications/transports.hpp"
#include "actors/reconcile/member_tasks.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/problems/warning_types.hpp"
#include "storage/threads/waits.hpp"

namespace muster::notifications {

heartbeat_settings heartbeat_settings::from(const string_map& config) {
  return {value_in(config, "notify.heartbeat.url"),
          std::chrono::seconds(
              units::number(value_in(config, "notify.heartbeat.interval")).value_or(60)),
          web::client_options::from(config)};
}

void send_heartbeats(const std::stop_token& stop, node::local_member& server,
                     heartbeat_settings with) {
  constexpr int tolerated_failures = 2;
  constexpr std::chrono::seconds retry_delay(10);
  with.client.stop = stop;
  int failures = 0;
  for (std::chrono::seconds delay{}; storage::pause(delay, "the next heartbeat", stop);) {
    delay = std::min(with.interval, retry_delay);
    if (!server.wait_readable()) continue;
    if (const auto sent = outcome_of(web::get(with.address, with.client))) {
      failures = 0;
      delay = with.interval;
      reconcile::track_warning(server, warning_type::heartbeat_failing, sent);
    } else if (++failures > tolerated_failures && !stop.stop_requested()) {
      reconcile::track_warning(
          server, warning_type::heartbeat_failing,
          fail(errc::unavailable, "Failed to request notify.heartbeat.url: " + sent.error().detail +
                                      ". Check the URL and the service"));
    }
  }
}

}  // namespace muster::notifications

#pragma once
#include "actors/link/web/web_client.hpp"
#include "actors/node/local_member.hpp"

namespace muster::notifications {

/// The `notify.heartbeat.*` keys of the server.
struct heartbeat_settings {
  std::string address;  ///< empty: no heartbeat
  std::chrono::seconds interval{};
  web::client_options client;

  static heartbeat_settings from(const string_map& config);
  bool operator==(const heartbeat_settings&) const = default;
};

/// Requests the heartbeat URL at each interval in which a quorum answers, until a stop is
/// requested.
void send_heartbeats(const std::stop_token& stop, node::local_member& server,
                     heartbeat_settings with);

}  // namespace muster::notifications

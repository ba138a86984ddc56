#pragma once
#include "actors/node/local_member.hpp"
#include "actors/rpc/client.hpp"
#include "http/reports/protocol.hpp"
#include "schemas/stop_member.hpp"

#include <caf/stateful_actor.hpp>
#include <caf/typed_event_based_actor.hpp>

#include <deque>

namespace muster::http {

struct remote_operations_settings {
  const node::local_member* server;
  const rpc::client* peers;
  std::function<std::string(const node::operation&)> render_event;
  /// Sends an event of a project to the clients.
  std::function<void(const std::string& project, const std::string& event_json)> publish;
  raft::stop_member stop;
};

struct remote_operations_state {
  struct tracked {
    node::operation operation;
    int polls = 0;  ///< since the last event
    int offline_polls = 0;
  };
  std::map<std::string, tracked> running;  ///< by uuid
  /// Recently ended operations. The final event may arrive before a client is shown the operation.
  std::deque<std::string> ended;
  int polls = 0;
  bool is_listing = false;
  static inline const char* name = "remote operations";
};

/// The actor that tracks the operations of other members. If a member is lost or restarts, nobody
/// reports the end of its operations, and listening clients would wait forever. This actor reports
/// the end instead, and also polls for final events that this member has missed.
remote_operations_handle::behavior_type remote_operations_actor(
    remote_operations_handle::stateful_pointer<remote_operations_state> self,
    const remote_operations_settings& with);

}  // namespace muster::http

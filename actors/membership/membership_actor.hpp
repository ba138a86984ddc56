#pragma once
#include "actors/membership/membership.hpp"
#include "actors/membership/protocol.hpp"
#include "actors/reconcile/subscriptions.hpp"
#include "schemas/stop_member.hpp"

#include <caf/stateful_actor.hpp>
#include <caf/typed_event_based_actor.hpp>

#include <set>

namespace muster::membership {

struct membership_state {
  std::set<task> running;
  std::set<task> pausing;
  std::map<task, std::string> last_problem;
  std::stop_source stop;
  static inline const char* name = "membership";
};

/// The actor that keeps this server's address, cluster certificate and membership in line with the
/// cluster. Each task has at most one worker.
membership_handle::behavior_type membership_actor(
    membership_handle::stateful_pointer<membership_state> self, node::node* server,
    const rpc::client* peers, const raft::stop_member& stop);
void subscribe(reconcile::subscriptions& to, const membership_handle& actor);

}  // namespace muster::membership

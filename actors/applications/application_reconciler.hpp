#pragma once
#include "actors/applications/protocol.hpp"
#include "actors/reconcile/subscriptions.hpp"
#include "actors/reconcile/workers.hpp"
#include "schemas/stop_member.hpp"

#include <caf/typed_event_based_actor.hpp>

namespace muster::workflows {

/// The actor that, on the leader, reconciles the replicas of all applications, and warns about load
/// balancer backends that name no application. Each application has at most one step running, on a
/// worker.
rollouts_handle::behavior_type rollouts_actor(rollouts_handle::pointer self, const context* ctx,
                                              const raft::stop_member& stop,
                                              const reconcile::change_counter& changes,
                                              const reconcile::work_starter& start);

/// Returns a counter of the changes to all tables, because any record may hold up a rollout.
reconcile::change_counter subscribe_rollouts(reconcile::subscriptions& to);

}  // namespace muster::workflows

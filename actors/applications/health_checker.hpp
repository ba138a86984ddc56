#pragma once
#include "actors/applications/protocol.hpp"
#include "actors/reconcile/subscriptions.hpp"
#include "actors/reconcile/workers.hpp"
#include "schemas/stop_member.hpp"

#include <caf/typed_event_based_actor.hpp>

namespace muster::workflows {

/// The actor that watches this member's application containers and replicas. It runs their health
/// and readiness checks on workers, stores the results in their records, restarts unhealthy
/// containers, and collects their output.
health_checks_handle::behavior_type health_checks_actor(health_checks_handle::pointer self,
                                                        const context* ctx,
                                                        const raft::stop_member& stop,
                                                        const reconcile::change_counter& changes,
                                                        const reconcile::work_starter& start);

/// Returns a counter of the changes to the tables whose records the actor caches.
reconcile::change_counter subscribe_health_checks(reconcile::subscriptions& to);

}  // namespace muster::workflows

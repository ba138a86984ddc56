#pragma once
#include "actors/pools/pool_pass.hpp"
#include "actors/pools/protocol.hpp"
#include "actors/reconcile/subscriptions.hpp"
#include "actors/reconcile/workers.hpp"

#include <caf/typed_event_based_actor.hpp>

namespace muster::keeper {

/// The actor that reconciles this server's pools. Each pool has its own job, so that storage that
/// hangs delays no other pool. A deleted pool shares the job of a new pool with the same name.
pools_handle::behavior_type pools_actor(pools_handle::pointer self, keeper_settings with,
                                        const reconcile::work_starter& start);

/// Subscribes the actor to the tables that it reads.
void subscribe(reconcile::subscriptions& to, const pools_handle& actor);

}  // namespace muster::keeper

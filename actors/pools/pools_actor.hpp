#pragma once
#include "actors/pools/pool_pass.hpp"
#include "actors/pools/protocol.hpp"
#include "actors/reconcile/subscriptions.hpp"
#include "actors/reconcile/workers.hpp"

#include <caf/stateful_actor.hpp>
#include <caf/typed_event_based_actor.hpp>

namespace muster::keeper {

struct pools_state {
  std::shared_ptr<keeper_state> pools;     ///< null while a worker runs a pass
  std::optional<reconcile_pools> pending;  ///< the next pass, which merges all waiting requests
  unsigned periods = 0;
  static inline const char* name = "keeper";
};

/// The actor that reconciles this server's pools. Only one worker runs at a time, because a new
/// pool may need the name or the device of a pool that is being removed.
pools_handle::behavior_type pools_actor(pools_handle::stateful_pointer<pools_state> self,
                                        keeper_settings with, const reconcile::work_starter& start);

/// Subscribes the actor to the tables that it reads.
void subscribe(reconcile::subscriptions& to, const pools_handle& actor);

}  // namespace muster::keeper

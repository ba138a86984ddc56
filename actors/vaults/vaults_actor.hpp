#pragma once
#include "actors/reconcile/subscriptions.hpp"
#include "actors/vaults/protocol.hpp"
#include "actors/workflows/context.hpp"
#include "schemas/stop_member.hpp"

#include <caf/stateful_actor.hpp>
#include <caf/typed_event_based_actor.hpp>

namespace muster::workflows {

struct vaults_state {
  std::vector<vault> vaults;
  std::uint64_t read_at = 0;    ///< the change count at which `vaults` was read
  std::set<object_id> running;  ///< the vaults with a scheduled run or check in progress
  bool is_checking = false;
  static inline const char* name = "vaults";
};

/// The actor that starts backup runs and checks when they are due, one at a time for each vault,
/// and rolls back interrupted restores.
vaults_handle::behavior_type vaults_actor(vaults_handle::stateful_pointer<vaults_state> self,
                                          const context* ctx, const raft::stop_member& stop,
                                          const reconcile::change_counter& changes);

/// Returns a counter of the changes to the tables whose records the actor caches.
reconcile::change_counter subscribe_vaults(reconcile::subscriptions& to);

}  // namespace muster::workflows

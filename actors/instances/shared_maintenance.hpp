#pragma once
#include "actors/instances/instances_actor.hpp"

namespace muster::instances {

/// Attaches this member's volumes in shared pools, lets go of the other members' volumes, and keeps
/// the base images of the pools up to date. Each pool has one worker, because any access to its
/// storage may block.
void maintain_shared_pools(const std::shared_ptr<const instances_settings>& with,
                           const acting_member& me, shared_pool_jobs& jobs,
                           const reconcile::workers& workers);

}  // namespace muster::instances

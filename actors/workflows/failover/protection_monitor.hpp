#pragma once
#include "actors/reconcile/periodic_settings.hpp"
#include "actors/workflows/context.hpp"

namespace muster::failover {

/// Returns the periodic task that, on the leader, chooses the replica members of instances and
/// keeps a warning open for each protected instance that cannot fail over.
workflows::periodic_settings make_protection_monitor(const workflows::context& ctx,
                                                     raft::stop_member stop);

}  // namespace muster::failover

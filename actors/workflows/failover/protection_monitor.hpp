#pragma once
#include "actors/workflows/periodic.hpp"

namespace muster::failover {

/// On the leader: chooses the replica members of instances, and keeps a warning for each protected
/// instance that cannot fail over.
workflows::periodic_settings make_protection_monitor(const workflows::context& ctx,
                                                     raft::stop_member stop);

}  // namespace muster::failover

#pragma once
#include "actors/rpc/call.hpp"

#include <vector>

/// The calls that prepare all members for an outage. tools/daemon/shutdown.cpp serves them.
namespace muster::maintenance::calls {

/// Succeeds once the member has applied `cluster.healing_suspended`, and fences no instance.
struct confirm_suspension {};

/// Ends fencing, failover, rollouts and the starts of instances on the member, until its daemon
/// restarts.
struct prepare_shutdown {
  member_id coordinator{};
};

/// Shuts instances down. They remain recorded as running.
struct stop_instances {
  std::vector<object_id> ids{};
};

/// Stops the remaining instances, and then the daemon. The member keeps its Raft role.
struct finish_shutdown {};

}  // namespace muster::maintenance::calls

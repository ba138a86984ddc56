#pragma once
#include "actors/workflows/context.hpp"
#include "actors/workflows/failover/facts.hpp"

namespace muster::failover {

/// On the leader: assigns each instance as many members to hold replicas as it asks for, and
/// replaces assigned members on which the instance could not start. Blocks the calling thread.
/// @param known what the members reported for the last failover check
void place_replicas_of(const workflows::context& ctx, const state_view& s,
                       const std::vector<instance>& all, const facts& known);

}  // namespace muster::failover

#pragma once
#include "actors/workflows/context.hpp"
#include "actors/workflows/failover/facts.hpp"

namespace muster::failover {

/// On the leader: gives each instance as many replica members as it asks for, and replaces members
/// on which the instance could not start. Blocks the calling thread.
/// @param known the facts that were gathered for the last verdicts
void place_replicas_of(const workflows::context& ctx, const state_view& s,
                       const std::vector<instance>& all, const facts& known);

}  // namespace muster::failover

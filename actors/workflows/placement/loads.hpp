#pragma once
#include "actors/workflows/context.hpp"
#include "actors/workflows/placement/placement_messages.hpp"

namespace muster::workflows {

/// Returns this member's current resources and their usage.
/// @param with_movable also lists the instances that run here and have `cluster.rebalance`
member_load own_load(const context& ctx, bool with_movable);
/// Returns the load of every online member. Blocks for at most a second.
std::vector<member_load> loads_of_all(const context& ctx, bool with_movable);
/// Converts a member's load to the structure that the scheduler uses.
scheduler::measured measured_of(const member_load& load);
std::map<member_id, scheduler::measured> measured_hosts(const context& ctx);

}  // namespace muster::workflows

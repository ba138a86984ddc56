#pragma once
#include "actors/scheduler/scheduler_core.hpp"
#include "actors/workflows/failover/facts.hpp"
#include "schemas/state_view.hpp"

/// Whether an instance can start on another member. Failover, replica placement and evacuation
/// share these rules. Pure. An obstacle is a clause about the member; empty means none.
namespace muster::failover {

/// Returns whether a start depends on the host in a way that only that member can check.
bool has_host_needs(const state_view& s, const instance& i);
/// Returns the obstacle if the project or the instance's cluster group excludes the member.
std::string group_obstacle(const state_view& s, const instance& i, const member& on);
/// Returns the obstacle if the member cannot even own the instance while it is stopped.
std::string ownership_obstacle(const state_view& s, const instance& i, const member& on);
/// Returns the first obstacle that the records show.
std::string record_obstacle(const state_view& s, const instance& i, const member& on);
/// Returns the first obstacle of any kind.
std::string start_obstacle(const state_view& s, const instance& i, const member& on,
                           const facts& known);

using obstacle_of_member = std::function<std::string(const member&)>;
/// Ranks all members as the scheduler does, and rejects those with an obstacle.
scheduler::placement rank_targets(const state_view& s, const instance& i, const facts& known,
                                  const obstacle_of_member& further);
/// Counts the instance on the target, so that the next decision sees it there.
void reserve_start(const state_view& s, const instance& i, member_id target, facts& known);
/// Describes a ranking in one line.
std::string describe_ranking(scheduler::placement ranked);

}  // namespace muster::failover

#pragma once
#include "actors/scheduler/planned_moves.hpp"
#include "actors/workflows/failover/facts.hpp"
#include "schemas/state_view.hpp"

/// Decides whether an instance can start on another member. Failover, replica placement and
/// evacuation share these rules, which do no I/O. An obstacle is a clause about the member for use
/// in messages, such as "it is offline"; an empty string means that there is no obstacle.
namespace muster::failover {

/// Returns whether the instance needs something of its host that only the host itself can check,
/// such as KVM, a port or a path.
bool has_host_needs(const state_view& s, const instance& i);
/// Returns why the project or the instance's cluster group excludes the member; empty if neither
/// does.
std::string group_obstacle(const state_view& s, const instance& i, const member& on);
/// Returns why the member cannot own the instance, even while the instance is stopped; empty if it
/// can.
std::string ownership_obstacle(const state_view& s, const instance& i, const member& on);
/// Returns the first reason in the cluster state why the instance cannot start on the member; empty
/// if there is none.
std::string record_obstacle(const state_view& s, const instance& i, const member& on);
/// Returns the first reason, in the cluster state or in the reported facts, why the instance cannot
/// start on the member; empty if there is none.
std::string start_obstacle(const state_view& s, const instance& i, const member& on,
                           const facts& known);

using obstacle_of_member = std::function<std::string(const member&)>;
/// Rejects, in the scheduler's ranking, the members on which the instance cannot start.
scheduler::placement reject_obstructed(const state_view& s, const instance& i, const facts& known,
                                       const obstacle_of_member& further,
                                       scheduler::placement ranked);
/// Returns what the scheduler needs to rank the members for an instance that leaves its member.
scheduler::planned_move move_of(const state_view& s, const instance& i);
/// Predicts the scheduler's ranking from `known.fleet`, and applies `reject_obstructed`.
scheduler::placement rank_targets(const state_view& s, const instance& i, const facts& known,
                                  const obstacle_of_member& further);
/// Records in `known` that the instance will use resources on the member `target`, so that later
/// decisions take those resources into account.
void reserve_start(const state_view& s, const instance& i, member_id target, facts& known);
/// Describes in one line how the scheduler ranked the members.
std::string describe_ranking(scheduler::placement ranked);

}  // namespace muster::failover

#pragma once
#include "actors/scheduler/planned_moves.hpp"
#include "actors/workflows/failover/facts.hpp"
#include "schemas/state_view.hpp"

/// Decides whether an instance can run on a member. Failover, replica placement, moves, evacuation,
/// restore and drills share these rules, which do no I/O.
namespace muster::failover {

enum class obstacle_kind : unsigned char {
  // The member cannot own the instance, even while the instance is stopped.
  offline,
  out_of_service,  ///< the member is a witness, is lost, or is being evacuated
  architecture,
  cluster_group,
  pool,
  silent,
  // The member can own the instance, but cannot start it.
  host_defect,
  network,
  hardware,
  placement_group,
  taken,  ///< another instance has the port, the device or the place in the placement group
  host,   ///< the host lacks something that only the host itself can check
  resources,
  /// The member is evacuated. If nothing else is in the way, the member is a target of last resort.
  evacuated,
};

struct obstacle {
  obstacle_kind kind;
  std::string text;  ///< a clause about the member for use in messages, such as "it is offline"
  [[nodiscard]] bool prevents_ownership() const { return kind <= obstacle_kind::silent; }
};
using obstacles = std::vector<obstacle>;

/// Returns all reasons, in the cluster state and in the reported facts, why the instance cannot run
/// on the member, in the order of their kinds.
obstacles start_obstacles(const state_view& s, const instance& i, const member& on,
                          const facts& known);
/// Returns the part of `start_obstacles` that follows from the cluster state alone.
obstacles record_obstacles(const state_view& s, const instance& i, const member& on);
/// Returns the text of the first obstacle; empty if there is none.
std::string first_text(const obstacles& all);
/// Returns the text of the first obstacle of one of these kinds; empty if there is none.
std::string first_text(const obstacles& all, std::initializer_list<obstacle_kind> kinds);
/// Returns whether an evacuation is the only obstacle.
bool is_last_resort(const obstacles& all);
/// Returns why the instance may not work well on a member on which it can start; empty if no reason
/// is known. A caveat affects verdicts and the choice of a target, but prevents no start.
std::string start_caveat(const instance& i, member_id on, const facts& known);

/// Returns whether the instance needs something of its host that only the host itself can check,
/// such as KVM, a port or a path.
bool has_host_needs(const state_view& s, const instance& i);
/// Returns why the project or the instance's cluster group excludes the member; empty if neither
/// does.
std::string group_obstacle(const state_view& s, const instance& i, const member& on);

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
/// Returns a member that `rank_targets` rejects only because the member is not in service; unset if
/// there is none.
member_id choose_last_resort(const state_view& s, const instance& i, const facts& known,
                             const obstacle_of_member& further);
/// Records in `known` that the instance will use resources on the member `target`, so that later
/// decisions take those resources into account.
void reserve_start(const state_view& s, const instance& i, member_id target, facts& known);
/// Describes in one line how the scheduler ranked the members.
std::string describe_ranking(scheduler::placement ranked);

}  // namespace muster::failover

#pragma once
#include "actors/workflows/failover/start_obstacles.hpp"
#include "actors/workflows/failover/verdict.hpp"
#include "actors/workflows/placement/placement.hpp"
#include "storage/threads/shared_map.hpp"

namespace muster::failover {

struct planned_start {
  member target{};
  std::string reason{};  ///< why the target was chosen; stored in `volatile.placement`
  bool is_set_by_scriptlet = false;
  std::string scriptlet_error{};  ///< why a failover goes on without the scriptlet's choice
};

/// The targets that the preparation of a failover has chosen.
struct prepared_targets {
  /// By the uuid of the instance and the version of its record.
  storage::shared_map<std::pair<std::string, log_index>, planned_start> by_version{
      std::chrono::seconds(90)};
};

/// The time that one failover may spend on waiting for the scriptlet and for the scheduler. The sum
/// stays below one second.
struct failover_budget {
  workflows::scriptlet_purpose purpose = workflows::scriptlet_purpose::failover;
  workflows::clock::duration scriptlet = std::chrono::milliseconds(700);
  workflows::clock::duration scheduler = std::chrono::milliseconds(250);
};

/// Chooses target members for instances that leave their member, one instance after the other. The
/// scheduler and the placement scriptlet see each instance that was decided earlier as being on its
/// target.
class start_planner {
public:
  /// Creates the planner of an evacuation, after asking the members whether they can start these
  /// instances. The view `s` must outlive the planner.
  static result<start_planner> gather(const workflows::context& ctx, const state_view& s,
                                      const std::vector<instance>& all);
  /// @param budget set for a failover, which neither the scriptlet nor a busy scheduler can prevent
  start_planner(const workflows::context& ctx, const state_view& s, facts known,
                failover_budget* budget);

  /// Chooses the target member for one instance, and reserves the instance's resources on that
  /// member.
  /// @errors errc::unavailable with the reason why each member was rejected; in an evacuation, any
  /// error of the placement scriptlet
  /// @param earlier a previous choice, which stands if its member is still suitable
  result<planned_start> choose(const instance& i, const obstacle_of_member& further,
                               const std::optional<planned_start>& earlier = {});
  /// Chooses among the replicas of a possible failover, and reserves the instance's resources.
  /// @errors errc::unavailable: the scriptlet has given an earlier instance what this instance
  /// needs
  result<planned_start> choose_replica(const instance& i, const verdict& judged,
                                       const std::optional<planned_start>& earlier);
  /// Assigns the instance to a member that is not in service, without asking the scriptlet.
  planned_start choose_last_resort(const instance& i, member_id target);

  /// Makes all further choices without the scriptlet, and reports `why` in each.
  void ignore_scriptlet(std::string why) { ignored_because_ = std::move(why); }
  [[nodiscard]] bool has_followed_scriptlet() const { return has_followed_scriptlet_; }

private:
  result<scheduler::placement> rank(scheduler::planned_move move);
  result<member_id> run_scriptlet(const instance& i, const scheduler::placement& ranked);
  /// Lets the scriptlet choose among the accepted members of `ranked`.
  /// @param usual_reason the reason for `ranked.chosen`
  result<planned_start> decide(const instance& i, const scheduler::placement& ranked,
                               const std::string& usual_reason);
  planned_start assign(const instance& i, planned_start start);
  [[nodiscard]] member member_of(member_id id) const;

  const workflows::context& ctx_;
  const state_view& state_;
  facts known_;
  failover_budget* budget_;
  bool has_scriptlet_;
  bool has_followed_scriptlet_ = false;
  std::string ignored_because_;
  std::map<object_id, member_id> decided_;
  std::vector<std::pair<member_id, scheduler::load>> assigned_;
};

}  // namespace muster::failover

#pragma once
#include "actors/workflows/context.hpp"
#include "actors/workflows/failover/start_obstacles.hpp"

namespace muster::failover {

struct planned_start {
  member target;
  std::string reason;  ///< why the target was chosen; stored in `volatile.placement`
};

/// Chooses target members for instances that leave their member, one instance after the other. The
/// scheduler and the placement scriptlet see each instance that was decided earlier as being on its
/// target.
class start_planner {
public:
  /// Creates a planner after asking the members whether they can start these instances. The view
  /// `s` must outlive the planner.
  static result<start_planner> gather(const workflows::context& ctx, const state_view& s,
                                      const std::vector<instance>& all,
                                      const std::set<member_id>& lost);
  /// Chooses the target member for one instance, and reserves the instance's resources on that
  /// member.
  /// @errors errc::unavailable with the reason why each member was rejected; any error of the
  /// placement scriptlet
  /// @param earlier a previous choice, which stands if its member is still suitable
  result<planned_start> choose(const instance& i, const obstacle_of_member& further,
                               const std::optional<planned_start>& earlier = {});

private:
  start_planner(const workflows::context& ctx, const state_view& s, facts known)
      : ctx_(ctx), state_(s), known_(std::move(known)) {}

  const workflows::context& ctx_;
  const state_view& state_;
  facts known_;
  std::map<object_id, member_id> decided_;
};

}  // namespace muster::failover

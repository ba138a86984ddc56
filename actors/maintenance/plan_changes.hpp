#pragma once
#include "schemas/basic/result.hpp"
#include "schemas/state_view.hpp"

#include <set>

/// How a maintenance plan begins, passes from member to member, and reacts to the operator. Does no
/// I/O.
namespace muster::maintenance {

/// Returns the plan to store in place of the last plan.
/// @param names the members to maintain; empty for all
result<maintenance_plan> new_plan(const state_view& s, maintenance_plan wanted,
                                  const std::vector<std::string>& names);
/// @param action pause, resume or cancel
result<maintenance_plan> apply_action(const state_view& s, const std::string& action);
/// Begins the next member's turn, or completes the plan. Offline members come after online members,
/// and the leader comes last.
maintenance_plan with_next_turn(const state_view& s, maintenance_plan plan, member_id leader,
                                const std::set<member_id>& online);
maintenance_plan with_step_done(maintenance_plan plan);
maintenance_plan with_failure(const state_view& s, maintenance_plan plan, const std::string& why);

}  // namespace muster::maintenance

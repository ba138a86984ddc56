#pragma once
#include "actors/workflows/failover/start_planner.hpp"

/// Decides what an evacuation does with each instance. Changes nothing.
namespace muster::workflows {

/// Returns whether an evacuation can be requested with this mode.
bool is_evacuation_mode(std::string_view mode);
/// Returns the evacuation mode for one instance: the requested mode, or else the instance's
/// `cluster.evacuate`.
std::string evacuation_mode_of(const state_view& s, const instance& i,
                               const std::string& requested);
/// Plans the evacuation of a member, in the order of `boot.stop.priority`. Blocks the calling
/// thread.
/// @param mode empty or "auto": each instance's `cluster.evacuate`
result<evacuation_plan> plan_for_member(const context& ctx, const state_view& s, const member& from,
                                        const std::string& mode);
/// Chooses another target for one instance after a failure. Blocks the calling thread.
result<failover::planned_start> plan_again(const context& ctx, const state_view& s,
                                           const instance& i,
                                           const std::map<member_id, std::string>& failed);

}  // namespace muster::workflows

#pragma once
#include "actors/workflows/context.hpp"

/// Chooses the instances and members for drills.
namespace muster::drills {

/// Returns the instances that are drilled unless one is named: those that the vault has saved, or
/// without a vault, the protected instances.
std::vector<instance> drilled_instances(const state_view& s, const std::optional<vault>& from);
/// Drills one instance on the member that a failover would choose, and returns the stored result.
/// Blocks.
/// @param vault_id unset for a failover drill
/// @param check empty for the instance's own check
result<drill_result> drill(const workflows::context& ctx, const rpc::caller& by, const row_key& of,
                           object_id vault_id, const std::string& check,
                           const std::function<bool()>& is_cancelled);
/// Returns a line such as "rehearsed 2 days ago: up in 6 s, 4 s behind".
std::string summary_of(const drill_result& r, std::uint64_t now_ms);

}  // namespace muster::drills

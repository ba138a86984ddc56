#pragma once
#include "actors/workflows/context.hpp"

namespace muster::workflows {

/// Returns the instances that have left the member, and those that its evacuation has stopped.
std::vector<instance> instances_to_restore(const state_view& s, member_id home);

/// Starts an operation that returns this member to service and brings back the instances that left
/// it in an evacuation or a failover. Also continues a restore that was interrupted. The member
/// returns to service even if the operation fails for some instances.
/// @param me this member's current record
/// @param only_state if true, only the member's state changes, and the instances stay as they are
/// @errors errc::bad_request, errc::conflict if the member's state does not allow a restore
result<node::operation> restore(const context& ctx, const caller& by, const member& me,
                                bool only_state);

}  // namespace muster::workflows

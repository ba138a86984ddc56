#pragma once
#include "actors/workflows/context.hpp"

namespace muster::workflows {

/// Returns this member to service and brings back the instances that left it in an evacuation or a
/// failover, as an operation. It also continues a restore that was interrupted.
/// @param me the current record @param only_state the instances stay as they are
/// @errors errc::bad_request, errc::conflict if the member's state does not allow it
result<node::operation> restore(const context& ctx, const caller& by, const member& me,
                                bool only_state);

}  // namespace muster::workflows

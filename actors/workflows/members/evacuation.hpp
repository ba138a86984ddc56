#pragma once
#include "actors/workflows/context.hpp"

/// Takes this member out of service.
namespace muster::workflows {

/// Begins the evacuation of this member as an operation, or continues an interrupted evacuation.
/// @param me this member's current record
/// @param mode empty uses each instance's `cluster.evacuate`
/// @errors errc::bad_request, errc::conflict if the member's state does not allow an evacuation
result<node::operation> evacuate(const context& ctx, const caller& by, const member& me,
                                 std::string mode);
/// Evacuates this member if `core.shutdown_action` is "evacuate". Blocks for at most five minutes.
void evacuate_at_shutdown(const context& ctx, const caller& by);

}  // namespace muster::workflows

#pragma once
#include "actors/workflows/context.hpp"

/// Takes this member out of service.
namespace muster::workflows {

/// Begins the evacuation, or continues one that was interrupted, as an operation.
/// @param me the current record @param mode empty: each instance's `cluster.evacuate`
/// @errors errc::bad_request, errc::conflict if the member's state does not allow it
result<node::operation> evacuate(const context& ctx, const caller& by, const member& me,
                                 std::string mode);
/// Evacuates if `core.shutdown_action` says so. Blocks, for five minutes at most.
void evacuate_at_shutdown(const context& ctx, const caller& by);

}  // namespace muster::workflows

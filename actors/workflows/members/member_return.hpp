#pragma once
#include "actors/workflows/periodic.hpp"

namespace muster::workflows {

/// On every member: returns it to service after it was lost, and continues an evacuation or a
/// restore that was interrupted.
periodic_settings make_member_return(const context& ctx, raft::stop_member stop);

}  // namespace muster::workflows

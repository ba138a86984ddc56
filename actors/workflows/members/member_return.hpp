#pragma once
#include "actors/workflows/periodic.hpp"

namespace muster::workflows {

/// On every member: returns it to service after it was lost, and continues an evacuation or a
/// restore that was interrupted.
periodic_settings member_return_of(const context& ctx, raft::stop_member stop);

}  // namespace muster::workflows

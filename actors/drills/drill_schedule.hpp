#pragma once
#include "actors/reconcile/periodic_settings.hpp"
#include "actors/workflows/context.hpp"

namespace muster::drills {

/// Returns the periodic task that removes the copy of an interrupted drill, and on the leader runs
/// the scheduled drills, one at a time.
workflows::periodic_settings make_drill_schedule(const workflows::context& ctx,
                                                 raft::stop_member stop);

}  // namespace muster::drills

#pragma once
#include "actors/reconcile/periodic_settings.hpp"

namespace muster::workflows {

class context;

/// Returns the task that raises a warning for this member's jobs that keep failing, and resolves
/// the warning when they succeed. Jobs report their outcomes with `reconcile::record_job`.
periodic_settings make_job_warnings(const context& ctx, raft::stop_member stop);

}  // namespace muster::workflows

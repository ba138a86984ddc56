#pragma once
#include "actors/reconcile/periodic_settings.hpp"
#include "actors/workflows/context.hpp"

namespace muster::workflows {

/// Returns the periodic task that brings a protected instance to another member if this member is
/// online, but cannot run the instance. The instance moves with its files if they can be read, and
/// fails over otherwise. Runs on every member.
periodic_settings make_stranded_instance_rescue(const context& ctx, raft::stop_member stop);

}  // namespace muster::workflows

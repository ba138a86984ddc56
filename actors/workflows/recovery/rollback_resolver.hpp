#pragma once
#include "actors/reconcile/periodic_settings.hpp"
#include "actors/workflows/context.hpp"

namespace muster::workflows {

/// Returns the periodic task that lets this member's protected instances continue from their newest
/// copy after a rollback. Runs on every member.
periodic_settings make_rollback_resolver(const context& ctx, raft::stop_member stop);
/// Sets aside this member's files from a lost move or failover, or holds their instances, without
/// waiting for the periodic task. `incus admin recover` then offers the files. Blocks.
status report_abandoned_branches(const context& ctx);
/// Returns the periodic task that warns of the files that `incus admin recover` would offer on this
/// member.
periodic_settings make_unlisted_files_warning(const context& ctx, raft::stop_member stop);

}  // namespace muster::workflows

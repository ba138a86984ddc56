#pragma once
#include "actors/reconcile/periodic_settings.hpp"
#include "actors/workflows/context.hpp"

namespace muster::workflows {

/// Returns the periodic task that cleans up backups on every member. The backups of an instance
/// stay on their member when the instance moves, and the task moves their files to the trash once
/// the backups or the instance have been deleted. The task also hands the backups of a volume over
/// to the volume's new member.
periodic_settings make_backup_cleaner(const context& ctx, raft::stop_member stop);

}  // namespace muster::workflows

#pragma once
#include "actors/workflows/periodic.hpp"

namespace muster::workflows {

/// On every member: the backups of an instance stay here when the instance moves. This moves their
/// files to the trash once the backups, or the instance, have been deleted. The backups of a volume
/// follow it to its new member.
periodic_settings make_backup_cleaner(const context& ctx, raft::stop_member stop);

}  // namespace muster::workflows

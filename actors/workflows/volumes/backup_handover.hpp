#pragma once
#include "actors/workflows/context.hpp"

namespace muster::workflows {

/// Sends the local backups of volumes that have moved or failed over to each volume's current
/// owner, if that member is online. A backup file is moved to the trash once the owner has stored
/// it. Blocks the calling thread.
status hand_over_volume_backups(const context& ctx);

}  // namespace muster::workflows

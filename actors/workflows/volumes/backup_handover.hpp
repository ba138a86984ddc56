#pragma once
#include "actors/workflows/context.hpp"

namespace muster::workflows {

/// Sends the backups of volumes that have moved or failed over to their present member, if that is
/// online. A file goes to the trash once it is stored there. Blocks.
status hand_over_volume_backups(const context& ctx);

}  // namespace muster::workflows

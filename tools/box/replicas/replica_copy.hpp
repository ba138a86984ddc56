#pragma once
#include "schemas/basic/result.hpp"

#include <functional>

namespace muster::instances {

/// Copies a member's complete replica, without snapshots: the instance's files to `to`/0/files,
/// each volume's to `to`/ID/files, and the replica's manifest and mark to `to`. Runs in a helper
/// process (muster-box).
status copy_replica(const std::string& store, const std::string& to,
                    const std::function<void()>& report);

}  // namespace muster::instances

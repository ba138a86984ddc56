#pragma once
#include <string>

namespace muster::fence {

/// Starts the guard: a background process that kills the protected instances when their member's
/// lease expires. The guard exits when the member no longer has a lease.
int keep_guard(const std::string& data_dir);

}  // namespace muster::fence

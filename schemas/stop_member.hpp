#pragma once
#include "schemas/basic/result.hpp"

#include <functional>

namespace muster::raft {

/// Ends the process: the disk can no longer be trusted, so nothing may be answered any more.
using stop_member = std::function<void(const failure&)>;

}  // namespace muster::raft

#pragma once
#include "schemas/basic/result.hpp"

#include <functional>
#include <string>

/// A container stands still for a round. A file in its directory says so, because whoever has
/// paused it may be killed: that tells this pause from one that somebody wants.
namespace muster::instances {

/// Does `work` while nobody starts, stops or pauses it, and nothing of it runs. For a helper.
status while_still(const std::string& directory, const std::function<status()>& work);
/// It goes on if a round has left it paused.
void end_left_pause(const std::string& directory);
/// Somebody else pauses it, and holds its lock.
void forget_left_pause(const std::string& directory);

}  // namespace muster::instances

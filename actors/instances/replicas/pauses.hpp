#pragma once
#include "schemas/basic/result.hpp"

#include <functional>
#include <string>

/// Freezes a container for a sync. The freezing process may be killed, so a file in the container's
/// directory distinguishes this pause from one that a user requested.
namespace muster::instances {

/// Runs `work` while none of the container's processes run and nobody can start, stop or pause it.
/// For a helper.
status while_frozen(const std::string& directory, const std::function<status()>& work);
/// Resumes the container if a sync has left it frozen.
void resume_after_interrupted_sync(const std::string& directory);
/// Removes the sync's pause marker. The caller pauses the container itself, and holds its lock.
void remove_pause_marker(const std::string& directory);

}  // namespace muster::instances

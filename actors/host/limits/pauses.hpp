#pragma once
#include "schemas/basic/result.hpp"

#include <functional>
#include <string>

/// Freezes a container for a replica sync. The freezing process may be killed, so a marker file in
/// the container's directory distinguishes this pause from a pause that a user requested.
namespace muster::instances {

/// Runs `work` while the container is frozen and locked, so that nobody can start, stop or pause
/// it. Runs in a helper process (muster-box).
status while_frozen(const std::string& directory, const std::function<status()>& work);
/// Resumes the container if a sync has left it frozen.
void resume_after_interrupted_sync(const std::string& directory);
/// Removes the file that marks a container as frozen by a sync. The caller pauses the container
/// itself, and holds the container's lock.
void remove_pause_marker(const std::string& directory);

}  // namespace muster::instances

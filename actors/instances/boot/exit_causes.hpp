#pragma once
#include "actors/instances/container_files.hpp"

#include <string>

/// Files in an instance's directory that tell why the instance has exited.
namespace muster::instances {

/// Returns the path of the file that exists from a restart whose shutdown has failed or timed out
/// until the next start or stop. If the guest shuts down late, the restart is then completed.
inline std::string pending_restart_file(const std::string& data_dir, object_id id) {
  return container_directory(data_dir, id) + "/restart.pending";
}

}  // namespace muster::instances

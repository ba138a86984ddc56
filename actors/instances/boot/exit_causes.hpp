#pragma once
#include "actors/instances/container_files.hpp"

#include <fstream>
#include <string>
#include <unistd.h>

/// Files in an instance's directory that tell why the instance has exited.
namespace muster::instances {

/// Returns the path of the file that exists from a restart whose shutdown has failed or timed out
/// until the next start or stop. If the guest shuts down late, the restart is then completed.
inline std::string pending_restart_file(const std::string& data_dir, object_id id) {
  return container_directory(data_dir, id) + "/restart.pending";
}

constexpr const char* monitor_killed = "Container monitor was killed";

/// Returns the path of the pid file that liblxc's monitor removes when it exits normally.
inline std::string monitor_pid_file(const std::string& directory) {
  return directory + "/monitor.pid";
}

/// Returns whether the container's last monitor has died without removing its pid file.
inline bool was_monitor_killed(const std::string& directory) {
  const auto file = monitor_pid_file(directory);
  pid_t monitor = 0;
  std::ifstream(file) >> monitor;
  // The monitor may have exited normally after the file was read.
  return monitor > 0 && !mark_of(monitor) && ::access(file.c_str(), F_OK) == 0;
}

}  // namespace muster::instances

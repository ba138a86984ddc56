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

constexpr const char* instance_crashed = "Instance crashed";

/// Returns the path of the monitor's pid file. liblxc's monitor removes the file when it exits
/// normally, and a VM's monitor removes the file when the guest powers off.
inline std::string monitor_pid_file(const std::string& directory) {
  return directory + "/monitor.pid";
}

/// Returns whether the instance's last monitor has exited without removing its pid file.
/// @param wait_ms how long to wait for a monitor that is still running
inline bool has_crashed(const std::string& directory, int wait_ms = 0) {
  const auto file = monitor_pid_file(directory);
  pid_t monitor = 0;
  std::ifstream(file) >> monitor;
  if (const auto running = monitor > 0 && wait_ms > 0 ? mark_of(monitor) : std::nullopt)
    wait_until_ended(*running, wait_ms);
  // The monitor may have exited normally after the file was read.
  return monitor > 0 && !mark_of(monitor) && ::access(file.c_str(), F_OK) == 0;
}

}  // namespace muster::instances

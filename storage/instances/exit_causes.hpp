#pragma once
#include "schemas/records.hpp"
#include "storage/data_layout.hpp"
#include "storage/instances/container_files.hpp"

#include <string>

/// Files in an instance's directory that tell why the instance has exited.
namespace muster::instances {

/// Returns the path of the file that exists from a restart whose shutdown has failed or timed out
/// until the next start or stop. If the guest shuts down late, the restart is then completed.
inline std::string pending_restart_file(const std::string& data_dir, object_id id) {
  return container_directory(data_dir, id) + "/restart.pending";
}

/// Returns the path of the monitor's pid file. liblxc's monitor removes the file when it exits
/// normally, and a VM's monitor removes the file when the guest powers off.
inline std::string monitor_pid_file(const std::string& directory) {
  return directory + "/monitor.pid";
}

/// Returns whether the instance's last monitor has exited without removing its pid file.
/// @param wait_ms how long to wait for a monitor that is still running
bool has_crashed(const std::string& directory, int wait_ms = 0);

/// Returns the end of liblxc's log, which tells how the container's last init has ended.
result<std::string> lxc_log_tail(const std::string& directory);

/// Discards all but the end of liblxc's log once the log exceeds 1 MiB. The log grows with each
/// reboot from inside the container, and liblxc has no limit of its own.
status trim_lxc_log(const std::string& directory);

/// Returns the exit code of the container's last init, if that init has exited with an error.
std::optional<std::uint64_t> init_error_code(const std::string& directory);

/// Returns why an instance that has exited by itself crashed, or an empty text after a poweroff.
std::string crash_cause(const std::string& directory, const instance& row);

}  // namespace muster::instances

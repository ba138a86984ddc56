#include "actors/instances/boot/exit_causes.hpp"

#include "schemas/applications.hpp"

#include <fstream>
#include <unistd.h>

namespace muster::instances {

namespace {

/// Returns whether liblxc has logged that a signal killed the container's init. The kernel reports
/// a poweroff of the container as SIGINT, and a reboot as SIGHUP.
bool was_init_killed(const std::string& directory) {
  std::ifstream log(directory + "/lxc.log");
  for (std::string line; std::getline(log, line);)
    if (line.find("> ended on signal ") != std::string::npos && !line.ends_with("(1)") &&
        !line.ends_with("(2)"))
      return true;
  return false;
}

}  // namespace

bool has_crashed(const std::string& directory, int wait_ms) {
  const auto file = monitor_pid_file(directory);
  pid_t monitor = 0;
  std::ifstream(file) >> monitor;
  if (const auto running = monitor > 0 && wait_ms > 0 ? mark_of(monitor) : std::nullopt)
    wait_until_ended(*running, wait_ms);
  // The monitor may have exited normally after the file was read.
  return monitor > 0 && !mark_of(monitor) && ::access(file.c_str(), F_OK) == 0;
}

std::string crash_cause(const std::string& directory, const instance& row, bool is_protected) {
  // The monitor learns why QEMU or a container's init has exited only after that exit.
  const int monitor_wait_ms = is_machine(row) || is_protected ? 2000 : 0;
  if (has_crashed(directory, monitor_wait_ms))
    return is_machine(row) ? "QEMU has failed, or QEMU or its monitor was killed"
                           : "The container's LXC monitor process was killed";
  return !is_machine(row) && !is_application(row.config) && was_init_killed(directory)
             ? "The container's init process was killed"
             : "";
}

}  // namespace muster::instances

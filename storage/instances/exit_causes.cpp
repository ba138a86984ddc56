#include "storage/instances/exit_causes.hpp"

#include "schemas/applications.hpp"
#include "schemas/basic/units.hpp"
#include "storage/disk/descriptor.hpp"
#include "storage/instances/vm_faults.hpp"
#include "storage/instances/vm_files.hpp"

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <fcntl.h>
#include <fstream>
#include <sstream>
#include <sys/stat.h>
#include <unistd.h>

namespace muster::instances {

namespace {

constexpr off_t lxc_log_bytes_max = 1 << 20;
constexpr off_t lxc_log_tail_bytes = 128 << 10;

std::string lxc_log_file(const std::string& directory) { return directory + "/lxc.log"; }

/// Returns whether liblxc has logged that a signal killed the container's init. The kernel reports
/// a poweroff of the container as SIGINT, and a reboot as SIGHUP.
bool was_init_killed(const std::string& directory) {
  const auto tail = lxc_log_tail(directory);
  if (!tail) return false;
  std::istringstream log(*tail);
  for (std::string line; std::getline(log, line);)
    if (line.find("> ended on signal ") != std::string::npos && !line.ends_with("(1)") &&
        !line.ends_with("(2)"))
      return true;
  return false;
}

}  // namespace

std::optional<std::uint64_t> init_error_code(const std::string& directory) {
  constexpr std::string_view before = "> ended on error (";
  const auto tail = lxc_log_tail(directory);
  const auto found = tail ? tail->rfind(before) : std::string::npos;
  if (found == std::string::npos) return std::nullopt;
  const auto code = found + before.size();
  return units::number(tail->substr(code, tail->find(')', code) - code));
}

result<std::string> lxc_log_tail(const std::string& directory) {
  const auto path = lxc_log_file(directory);
  const storage::descriptor log(::open(path.c_str(), O_RDONLY | O_CLOEXEC));
  struct stat about{};
  if (log.fd < 0 || ::fstat(log.fd, &about) != 0)
    return fail(errc::unavailable, "Failed to open " + path + ": " + std::strerror(errno));
  const auto size = std::min(about.st_size, lxc_log_tail_bytes);
  std::string tail(static_cast<std::size_t>(size), '\0');
  const auto read = storage::read_at(log.fd, static_cast<std::uint64_t>(about.st_size - size),
                                     tail.data(), tail.size());
  if (!read) return fail(errc::unavailable, "Failed to read " + path + ": " + std::strerror(errno));
  tail.resize(*read);
  if (size < about.st_size) tail.erase(0, tail.find('\n') + 1);  // the first line is incomplete
  return tail;
}

status trim_lxc_log(const std::string& directory) {
  const auto path = lxc_log_file(directory);
  struct stat about{};
  if (::stat(path.c_str(), &about) != 0 || about.st_size <= lxc_log_bytes_max) return ok();
  // The monitor keeps the file open for appending, so the file must be shortened in place.
  const storage::descriptor log(::open(path.c_str(), O_WRONLY | O_APPEND | O_CLOEXEC));
  const auto tail = lxc_log_tail(directory);
  MUSTER_TRY(tail);
  if (log.fd < 0 || ::ftruncate(log.fd, 0) != 0 || ::write(log.fd, tail->data(), tail->size()) < 0)
    return fail(errc::unavailable, "Failed to shorten " + path + ": " + std::strerror(errno));
  return ok();
}

bool has_crashed(const std::string& directory, int wait_ms) {
  const auto file = monitor_pid_file(directory);
  pid_t monitor = 0;
  std::ifstream(file) >> monitor;
  if (const auto running = monitor > 0 && wait_ms > 0 ? mark_of(monitor) : std::nullopt)
    wait_until_ended(*running, wait_ms);
  // The monitor may have exited normally after the file was read.
  return monitor > 0 && !mark_of(monitor) && ::access(file.c_str(), F_OK) == 0;
}

std::string crash_cause(const std::string& directory, const instance& row) {
  // The monitor learns why QEMU or a container's init has exited only after that exit.
  constexpr int monitor_wait_ms = 2000;
  if (has_crashed(directory, monitor_wait_ms)) {
    if (!is_machine(row)) return "The container's LXC monitor process was killed";
    const auto fault = vms::find_fault(directory + vms::run_name);
    return fault && vms::is_crash(*fault) ? vms::describe_fault(*fault)
                                          : "QEMU has failed, or QEMU or its monitor was killed";
  }
  if (is_machine(row) || is_application(row.config)) return "";
  if (const auto code = init_error_code(directory))
    return "The container's init process has failed with the exit code " + std::to_string(*code);
  return was_init_killed(directory) ? "The container's init process was killed" : "";
}

}  // namespace muster::instances

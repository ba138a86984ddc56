#include "actors/host/limits/cgroup_migration.hpp"

#include "storage/disk/descriptor.hpp"
#include "storage/identity.hpp"
#include "storage/threads/tasks.hpp"
#include "storage/threads/waits.hpp"

#include <atomic>
#include <chrono>
#include <fcntl.h>
#include <sstream>
#include <string>
#include <system_error>
#include <unistd.h>

namespace muster::instances {

namespace {

/// For how long this process keeps moving itself into its own cgroup. Instance starts come in
/// bursts, and each move speeds up later cgroup migrations for only some milliseconds.
constexpr auto ready_for = std::chrono::seconds(1);
constexpr auto moves_every = std::chrono::milliseconds(3);

/// Returns the cgroup directory that a line of /proc/self/cgroup names. Lines are
/// "NUMBER:CONTROLLERS:PATH"; cgroup v2 names no controllers.
std::string cgroup_directory_of(const std::string& line) {
  const auto controllers = line.find(':') + 1;
  const auto path = line.find(':', controllers);
  if (controllers == 0 || path == std::string::npos) return {};
  auto hierarchy = line.substr(controllers, path - controllers);
  if (hierarchy.starts_with("name=")) hierarchy.erase(0, 5);
  return "/sys/fs/cgroup/" + hierarchy + line.substr(path + 1);
}

void move_to_own_cgroup() {
  const auto groups = storage::read_file("/proc/self/cgroup");
  std::istringstream lines(groups ? *groups : std::string{});
  for (std::string line; std::getline(lines, line);) {
    const auto members = cgroup_directory_of(line) + "/cgroup.procs";
    const storage::descriptor file(::open(members.c_str(), O_WRONLY | O_CLOEXEC));
    if (file.fd >= 0 && ::write(file.fd, "0", 1) == 1) return;
  }
}

}  // namespace

void prepare_cgroup_migration() {
  using steady = std::chrono::steady_clock;
  static std::atomic<bool> is_in_progress = false;
  static std::atomic<steady::time_point> until;
  until = steady::now() + ready_for;
  if (is_in_progress.exchange(true)) return;
  try {
    storage::start_task("cgroup migration", [] {
      for (; steady::now() < until.load(); storage::pause(moves_every, "the next move"))
        move_to_own_cgroup();
      is_in_progress = false;
    }).detach();
  } catch (const std::system_error&) {  // without the thread, migrations are merely slower
    is_in_progress = false;
  }
}

}  // namespace muster::instances

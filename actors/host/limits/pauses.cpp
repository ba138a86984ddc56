#include "actors/host/limits/pauses.hpp"

#include "actors/host/limits/cgroups.hpp"
#include "storage/data_layout.hpp"
#include "storage/instances/arrivals.hpp"

#include <fstream>
#include <sys/resource.h>
#include <unistd.h>

namespace muster::instances {

namespace {

constexpr const char* paused_name = "/paused";

object_id instance_id_of(const std::string& directory) {
  return container_of_name(directory.substr(directory.rfind('/') + 1));
}

bool is_paused_for_sync(const std::string& directory) {
  return ::access((directory + paused_name).c_str(), F_OK) == 0;
}

/// Resumes a container that a replica sync has left frozen. The caller holds the container's lock.
void thaw_if_abandoned(const std::string& directory) {
  if (!is_paused_for_sync(directory)) return;
  thaw(data_dir_above(directory), instance_id_of(directory));
  remove_pause_marker(directory);
}

}  // namespace

status while_frozen(const std::string& directory, const std::function<status()>& work) {
  constexpr int before_others = -15;
  const auto lock = container_lock::take(directory);
  MUSTER_TRY(lock);
  const auto data_dir = data_dir_above(directory);
  const auto id = instance_id_of(directory);
  thaw_if_abandoned(directory);
  const auto run = load_run_mark(directory);
  const bool runs = run && (is_alive(run->init) || is_alive(run->monitor));
  if (!runs || container_cgroups(data_dir, id).is_frozen()) return work();
  if (!std::ofstream(directory + paused_name)) return creation_failure(directory + paused_name);
  const int usual = ::getpriority(PRIO_PROCESS, 0);
  ::setpriority(PRIO_PROCESS, 0, before_others);
  auto done = [&] {
    const auto still = freeze_guard::begin(data_dir, id);
    return still ? work() : status(still.error());
  }();
  ::setpriority(PRIO_PROCESS, 0, usual);
  remove_pause_marker(directory);
  return done;
}

void resume_after_interrupted_sync(const std::string& directory) {
  if (!is_paused_for_sync(directory)) return;
  if (const auto lock = container_lock::take(directory, container_lock::when_held::refuse))
    thaw_if_abandoned(directory);
}

void remove_pause_marker(const std::string& directory) {
  ::unlink((directory + paused_name).c_str());
}

}  // namespace muster::instances

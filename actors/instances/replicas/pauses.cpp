#include "actors/instances/replicas/pauses.hpp"

#include "actors/instances/limits/cgroups.hpp"
#include "actors/instances/replicas/round_steps.hpp"

#include <fstream>
#include <sys/resource.h>
#include <unistd.h>

namespace muster::instances {

namespace {

constexpr const char* paused_name = "/paused";

object_id id_in(const std::string& directory) {
  return container_of_name(directory.substr(directory.rfind('/') + 1));
}

bool is_paused_for_round(const std::string& directory) {
  return ::access((directory + paused_name).c_str(), F_OK) == 0;
}

/// Resumes a container that a sync has left frozen. The caller holds its lock.
void thaw_if_left(const std::string& directory) {
  if (!is_paused_for_round(directory)) return;
  thaw(data_dir_above(directory), id_in(directory));
  forget_left_pause(directory);
}

}  // namespace

status while_still(const std::string& directory, const std::function<status()>& work) {
  constexpr int before_others = -15;
  const auto lock = container_lock::take(directory);
  if (!lock) return lock.error();
  const auto data_dir = data_dir_above(directory);
  const auto id = id_in(directory);
  thaw_if_left(directory);
  const auto run = load_run_mark(directory);
  const bool runs = run && (is_alive(run->init) || is_alive(run->monitor));
  if (!runs || container_groups(data_dir, id).is_frozen()) return work();
  if (!std::ofstream(directory + paused_name)) return cannot_make_part(directory + paused_name);
  const int usual = ::getpriority(PRIO_PROCESS, 0);
  ::setpriority(PRIO_PROCESS, 0, before_others);
  auto done = [&] {
    const auto still = standstill::begin(data_dir, id);
    return still ? work() : status(still.error());
  }();
  ::setpriority(PRIO_PROCESS, 0, usual);
  forget_left_pause(directory);
  return done;
}

void end_left_pause(const std::string& directory) {
  if (!is_paused_for_round(directory)) return;
  if (const auto lock = container_lock::take(directory, container_lock::when_held::refuse))
    thaw_if_left(directory);
}

void forget_left_pause(const std::string& directory) {
  ::unlink((directory + paused_name).c_str());
}

}  // namespace muster::instances

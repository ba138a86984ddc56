#include "actors/instances/drivers/lxc_runtime.hpp"

#include "actors/host/instance_devices/reservations.hpp"
#include "actors/host/instance_devices/running_devices.hpp"
#include "actors/host/limits/cgroups.hpp"
#include "actors/host/limits/disk_size.hpp"
#include "actors/host/limits/lxcfs.hpp"
#include "actors/host/limits/mount_policy.hpp"
#include "actors/host/limits/oom_priority.hpp"

namespace muster::instances {

std::pair<std::string, std::string> lxc_runtime::program() const {
  static const std::string version = [] {
    const auto printed =
        host::run_program({"lxc-start", "--version"}, std::chrono::seconds(5), "lxc");
    return printed ? *printed : "unknown";
  }();
  return {"lxc", version};
}

status lxc_runtime::limit(const container& c) {
  ignore_error(hold_to_disk_size(c), "a warning reports a size that the pool cannot enforce");
  if (processes().pid_of(c.id) == 0) return ok();
  reserve(c);
  const auto stored = store_mount_policy(c, false);
  const auto limited = apply_cgroup_limits(c.data_dir, c.id, all_limits(c));
  MUSTER_TRY(stored);
  return limited ? apply_oom_priority(processes().pid_of(c.id), c) : limited;
}

bool lxc_runtime::has_devices(const container& c) const {
  const auto init = processes().pid_of(c.id);
  return init == 0 || (instances::has_devices(c, init) && has_lxcfs(c, init));
}

result<int> lxc_runtime::files(const container& c) { return store().serve_files(c); }

}  // namespace muster::instances

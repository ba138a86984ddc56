#include "actors/instances/drivers/qemu_runtime.hpp"

#include "actors/host/instance_devices/reservations.hpp"
#include "actors/host/limits/cgroups.hpp"
#include "actors/host/limits/oom_priority.hpp"
#include "actors/host/qemu/agent_calls.hpp"
#include "actors/host/qemu/cpu_pinning.hpp"
#include "actors/host/qemu/qemu.hpp"
#include "actors/host/qemu/running_vm.hpp"
#include "storage/data_layout.hpp"

namespace muster::instances {

std::pair<std::string, std::string> qemu_runtime::program() const {
  return {"qemu", vms::qemu_version()};
}

status qemu_runtime::start(const container& c) {
  auto started = box_runtime::start(c);
  if (started) ignore_error(limit(c), "the next reconcile reports rejected limits");
  return started;
}

status qemu_runtime::limit(const container& c) {
  if (processes().pid_of(c.id) == 0) return ok();
  reserve(c);
  MUSTER_TRY(apply_cgroup_limits(c.data_dir, c.id, all_limits(c)));
  MUSTER_TRY(apply_oom_priority(processes().pid_of(c.id), c));
  const auto& pinned = c.limits.cpu.pinned;
  return vms::pin_vcpus(processes().pid_of(c.id), std::set(pinned.begin(), pinned.end()));
}

status qemu_runtime::apply_devices(const container& c) {
  auto applied = box_runtime::apply_devices(c);
  ignore_error(limit(c), "the next reconcile reports rejected limits");  // pins new vCPUs
  return applied;
}

bool qemu_runtime::has_devices(const container& c) const {
  return processes().pid_of(c.id) == 0 || vms::is_configuration_applied(c);
}

result<int> qemu_runtime::files(const container& c) {
  if (processes().pid_of(c.id) == 0)
    return fail(
        errc::bad_request,
        "Instance is not running: access to the files of a virtual machine needs its agent");
  if (vms::is_halted(container_directory(c.data_dir, c.id)))
    return fail(errc::busy, "the instance is paused, or being moved; try again");
  MUSTER_TRY(vms::check_agent(c));
  return vms::call_agent(c, vms::message_type::files);
}

}  // namespace muster::instances

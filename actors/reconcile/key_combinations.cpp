#include "actors/reconcile/key_combinations.hpp"

#include "actors/host/limits/cgroups.hpp"
#include "actors/host/limits/credentials.hpp"
#include "actors/host/limits/limit_text.hpp"
#include "actors/host/limits/syscall_policy.hpp"
#include "actors/host/qemu/hardware.hpp"

namespace muster::instances {

status check_key_combinations(const string_map& config, bool of_machine) {
  MUSTER_TRY(credentials_of(config));
  const auto rendered = of_machine ? oem_strings_of(config) : syscall_policy_of(config, {});
  MUSTER_TRY(rendered);
  if (of_machine)
    return vms::check_memory_hotplug(limit_text::parse_vm_limits(config), memory_total_bytes());
  return limit_text::parse_vm_limits(config).topology.empty()
             ? ok()
             : fail(errc::bad_request, "Only virtual machines support a topology in limits.cpu");
}

}  // namespace muster::instances

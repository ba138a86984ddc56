#include "actors/host/qemu/cpu_pinning.hpp"

#include "actors/host/tree.hpp"
#include "schemas/basic/units.hpp"
#include "storage/instances/vm_files.hpp"

#include <fstream>
#include <sched.h>

namespace muster::instances::vms {

namespace {

/// Maps vCPU numbers to threads. QEMU names them "CPU 0/KVM".
std::map<std::uint64_t, pid_t> vcpu_threads(pid_t qemu) {
  std::map<std::uint64_t, pid_t> all;
  const auto tasks = "/proc/" + std::to_string(qemu) + "/task/";
  for (const auto& id : host::names_in(tasks))
    if (const auto name = host::text_in(tasks + id + "/comm"); name.starts_with("CPU "))
      if (const auto number = units::number(name.substr(4, name.find('/') - 4)))
        all.try_emplace(*number, std::stoi(id));
  return all;
}

std::string allowed_cpus_of(pid_t thread) {
  std::ifstream status("/proc/" + std::to_string(thread) + "/status");
  for (std::string word; status >> word;)
    if (word == "Cpus_allowed_list:" && status >> word) return word;
  return {};
}

}  // namespace

status pin_vcpus(pid_t qemu, const std::set<std::uint64_t>& cpus) {
  std::vector ordered(cpus.begin(), cpus.end());
  // The VM's cgroup has only those CPUs of the set that this host has.
  if (cpu_set_t usable; ::sched_getaffinity(qemu, sizeof usable, &usable) == 0)
    std::erase_if(ordered, [&](std::uint64_t cpu) { return !CPU_ISSET(cpu, &usable); });
  for (const auto& [number, thread] : vcpu_threads(qemu)) {
    cpu_set_t allowed;
    CPU_ZERO(&allowed);
    for (std::size_t cpu = 0; cpu < CPU_SETSIZE; ++cpu)
      if (ordered.empty() || cpu == ordered[number % ordered.size()]) CPU_SET(cpu, &allowed);
    if (::sched_setaffinity(thread, sizeof allowed, &allowed) != 0 && errno != ESRCH)
      return errno_failure("pin vCPU " + std::to_string(number));
  }
  return ok();
}

string_map vcpu_affinities(pid_t qemu) {
  string_map all;
  for (const auto& [number, thread] : vcpu_threads(qemu))
    all[std::to_string(number)] = allowed_cpus_of(thread);
  if (all.empty()) all["all"] = allowed_cpus_of(qemu);
  return all;
}

}  // namespace muster::instances::vms

#pragma once
#include "schemas/records.hpp"

/// Chooses the CPU of VMs that can be live-migrated. A CPU is written as QEMU takes it:
/// MODEL,+FLAG,-FLAG. Does no I/O.
namespace muster::instances::vms {

/// The model for a member that has not reported its CPU, or has no newer model in common with the
/// other members.
constexpr const char* fallback_cpu_model = "Westmere";
/// Returns the CPU of a KVM guest that has neither a baseline nor configured flags.
inline std::string unconfigured_fallback_cpu() {
  return std::string(fallback_cpu_model) + ",enforce=on";
}

/// Returns the newest CPU that all members with the vendor of `own` can provide; empty if there is
/// none. Other vendors do not count, because a running VM cannot change its vendor.
std::string baseline_cpu(const host_cpu& own, std::vector<host_cpu> members);
/// Returns the CPU for the cluster group keys `baseline` and `flags`. The flag list "auto" stands
/// for the useful flags that all members with the vendor of `own` have.
std::string configured_cpu(const std::string& model, const std::string& flags, const host_cpu& own,
                           std::vector<host_cpu> members);
/// Returns why the member `on` cannot run a VM with that CPU; empty if it can, or has not reported
/// its processor.
/// @param vendor the vendor that a running guest has seen; empty for a VM that boots
std::string cpu_obstacle(const std::string& cpu, const std::string& vendor, const host_cpu& on);
/// Returns whether the text can be the name of a CPU model or flag.
bool is_cpu_name(std::string_view text);
/// Returns whether the text is a comma-separated list of FLAG, +FLAG, -FLAG and PROPERTY=VALUE.
bool is_cpu_flag_list(std::string_view text);

}  // namespace muster::instances::vms

#pragma once
#include "actors/instances/container.hpp"
#include "actors/instances/limits/lxc_lines.hpp"

/// What liblxc cannot do itself when a container starts, reboots or ends: routed NICs, VLANs of
/// bridge ports, and sysctls that only the host may set. liblxc passes a hook line to a shell, so
/// the line only calls muster-box with the container's directory; all values are in a file there.
namespace muster::instances {

constexpr const char* hook_verb = "hook";

/// Writes the hooks' file and returns their lines; none if the container needs no hook.
/// @errors errc::bad_request, errc::unavailable
result<lxc_lines> prepare_hooks(const container& c);
/// Runs a hook. @param arguments the hook's type and the container's directory
status run_hook(const std::vector<std::string>& arguments);
/// Returns why the start hook failed; empty if it did not.
std::string hook_failure(const std::string& directory);

/// Makes a reboot create the NIC as it is now, if the container started with a NIC of that name.
status update_hooked_nic(const container& c, const nic& n);
/// Keeps a reboot from creating a NIC that was removed.
status disable_hooked_nic(const container& c, const nic& n);
/// Removes the hooks' files of a container that has ended, also the scripts of earlier releases.
void remove_hook_files(const std::string& directory);

}  // namespace muster::instances

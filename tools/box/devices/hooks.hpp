#pragma once
#include "actors/host/limits/lxc_lines.hpp"
#include "schemas/box/container.hpp"
#include "tools/box/devices/hook_server.hpp"

/// liblxc hooks for the work that liblxc cannot do itself when a container starts, reboots or
/// stops: routed NICs, VLANs of bridge ports, and sysctls that only the host may set. liblxc passes
/// a hook's command line to a shell, so the line only calls muster-box with the container's
/// directory; all other values are in a file in that directory.
namespace muster::instances {

constexpr const char* hook_verb = "hook";

/// Writes the hooks' data file, and returns the liblxc configuration lines that register the hooks.
/// Returns no lines if the container needs no hook.
/// @errors errc::bad_request, errc::unavailable
result<lxc_lines> prepare_hooks(const container& c);
/// Runs a hook.
/// @param arguments the hook's type and the container's directory
status run_hook(const std::vector<std::string>& arguments);
/// Returns why the start hook failed; empty if it did not.
std::string hook_failure(const std::string& directory);

/// Updates a routed NIC in the hooks' data file, so that the hooks create the NIC with its current
/// settings when the container reboots. Does nothing unless the container started with a NIC of
/// that name.
status update_hooked_nic(const container& c, const nic& n);
/// Marks a NIC as removed in the hooks' data file, so that a reboot of the container does not
/// create it.
status disable_hooked_nic(const container& c, const nic& n);
/// Removes the hooks' files of a stopped container, including the scripts of earlier releases.
void remove_hook_files(const std::string& directory);

/// Serves the start hook that `prepare_hooks` has set up, if any.
hook_server serve_start_hook(const std::string& directory);

}  // namespace muster::instances

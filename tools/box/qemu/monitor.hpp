#pragma once
#include "actors/host/qemu/hardware.hpp"
#include "storage/instances/vm_files.hpp"

/// The monitor process of a VM, like liblxc's monitor for a container. It is the parent of QEMU,
/// writes the console log, and forwards connections to the console and the agent. On SIGPWR it
/// presses the power button.
namespace muster::instances::vms {

/// An incoming VM that has not been resumed is killed when its directory has not changed for this
/// long.
constexpr int incoming_left_after_s = 600;

/// Starts the monitor and a paused QEMU, and returns QEMU's pid. Runs in the helper process
/// (muster-box).
/// @param directory the run directory
/// @param tree the directory with the VM's files
result<pid_t> launch(const virtual_machine& c, hardware& of, const std::string& directory,
                     const std::string& tree, bool is_incoming);
/// Moves this process into the instance's own cgroups, which are laid out like those that liblxc
/// creates. In musterd's cgroups, the process might be killed when the musterd service stops.
/// @param which "monitor" or "container"
void join_cgroups(const virtual_machine& c, const char* which);
/// Runs the monitor process.
/// @param words the instance's directory, QEMU's pid, and whether the VM is incoming
int run_monitor(const std::vector<std::string>& words);

}  // namespace muster::instances::vms

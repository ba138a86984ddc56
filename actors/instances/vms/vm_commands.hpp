#pragma once
#include "actors/instances/container.hpp"

#include <optional>

/// The commands of the helper process for virtual machines: the same commands as for containers,
/// and a few more.
namespace muster::instances::vms {

/// Runs a command while the instance is locked, and returns the exit code.
using locker = int (*)(status (*command)(const helper_wish&), const helper_wish& w);

/// Runs a VM command and returns its exit code. Returns nothing if the instance is a container or
/// the command is the same for both types.
std::optional<int> run_vm_command(const std::string& command, const helper_wish& w, locker locked);

}  // namespace muster::instances::vms

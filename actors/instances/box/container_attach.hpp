#pragma once
#include "actors/instances/container.hpp"

/// Commands of the helper process that attach to a running container. Both functions return the
/// helper's exit code.
namespace muster::instances {

/// Runs a command in the container. Killing this process also kills the command.
int run_in_container(helper_wish& w);
/// Connects this process's terminal to the container's console, until either of them closes.
int attach_console(const helper_wish& w);

}  // namespace muster::instances

#pragma once
#include "schemas/box/container.hpp"
#include "schemas/box/requests.hpp"

/// Commands of the helper process that attach to a running container. Both functions return the
/// helper's exit code.
namespace muster::instances {

/// Runs a command in the container. Killing this process also kills the command.
int run_in_container(const box::exec& request);
/// Connects this process's terminal to the container's console, until either of them closes.
int attach_console(const container& c);

}  // namespace muster::instances

#pragma once
#include "schemas/box/requests.hpp"

/// Implements exec and console for a VM, with the client on stdin, stdout and stderr. Both
/// functions return the exit code.
namespace muster::instances::vms {

int run_in_vm(const box::exec& request);
int attach_vm_console(const container& c);

}  // namespace muster::instances::vms

#pragma once
#include "actors/host/qemu/hardware.hpp"
#include "schemas/box/requests.hpp"
#include "storage/instances/container_files.hpp"

/// Starts and stops a VM, including one that arrives from another member. Runs in the helper
/// process, which holds the instance's lock.
namespace muster::instances::vms {

/// Checks that the files in the VM's directory belong to this VM.
status check_own_files(const virtual_machine& c);

/// Starts a VM. Resumes it if it has arrived completely by a live move, and boots it otherwise.
status start_vm(const virtual_machine& c);
status stop_vm(const box::stop& request);
/// These two functions stop and start a VM with its memory. After a failure, the VM is as it was.
status stop_vm_stateful(const virtual_machine& c);
status start_vm_stateful(const virtual_machine& c);
/// Cleans up after a VM that has stopped.
status clean_up_vm(const virtual_machine& c);
status pause_vm(const virtual_machine& c);
status resume_vm(const virtual_machine& c);
status reconfigure_vm(const virtual_machine& c);

/// Starts a QEMU that waits for the disks and the memory of a live move. The VM's hardware
/// description and empty disks must already have arrived.
status begin_incoming(const virtual_machine& c);

}  // namespace muster::instances::vms

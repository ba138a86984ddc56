#pragma once
#include "actors/host/qemu/hardware.hpp"
#include "actors/host/qemu/qmp.hpp"

/// The saved state of a VM: a directory with QEMU's migration stream, the hardware description and
/// the generated CD-ROMs. The caller holds the instance's lock.
namespace muster::instances::vms {

/// Writes what another QEMU needs to build the running VM into the new directory `to`, with
/// fingerprints of the disks that stay outside the VM's files.
/// @param with_writable_disks whether writable disks get a fingerprint too
status describe_running_vm(const virtual_machine& c, const std::string& to,
                           bool with_writable_disks);
/// Checks that a disk is the same as when `describe_running_vm` took its fingerprint.
status check_fingerprint(const virtual_machine& c, const std::string& name, const vm_device& one,
                         const std::string& expected);
/// Checks that this host's KVM can continue a VM that has booted elsewhere or earlier.
status check_accelerator(const virtual_machine& c, const base_hardware& of);
/// Flushes the guest's caches, so that its disks are also usable without the saved memory. Logs a
/// failure in qemu.log.
void flush_guest(const virtual_machine& c);
/// Saves the state of a paused VM in the new directory `to`.
status save_state(const virtual_machine& c, qmp& qemu, const std::string& to);
/// Returns the saved hardware with this member's back ends.
/// @errors errc::refused: the configuration or a disk has changed since
result<hardware> checked_saved_hardware(const virtual_machine& c);
/// Like `checked_saved_hardware`, and copies the CD-ROMs to the run directory.
result<hardware> load_saved_hardware(const virtual_machine& c, const std::string& run);
/// Sends the saved memory to a QEMU that waits for a migration.
status load_saved_memory(const virtual_machine& c, qmp& qemu);
/// Removes the saved state durably. The VM must not run before, because the old memory would
/// corrupt the changed disks.
status discard_saved_state(const virtual_machine& c);

}  // namespace muster::instances::vms

#pragma once
#include "actors/host/qemu/hardware.hpp"
#include "schemas/box/requests.hpp"
#include "tools/box/qemu/disk_files.hpp"

/// Copies the disks of a running virtual machine as they are at one point in time. The guest runs
/// during the copy, and its file systems are frozen once, for the cut-over. Runs in the helper
/// process (muster-box).
namespace muster::instances::vms {

/// Creates the VM directory `tree` with an empty root disk of the same size as the disk in `like`.
/// Returns the directory that holds the new files.
result<std::string> create_vm_tree(const std::string& tree, const std::string& like);
/// Copies volumes that no running VM writes to.
status copy_idle_volumes(const box::name_pairs& volumes, const progress_callback& report);
/// Copies the root disk into the new directory `to`, unless `to` is empty, and copies the volumes.
/// Records in the file `last_copy_name` whether the guest's file systems were frozen.
status copy_running_disks(const virtual_machine& c, const std::string& to,
                          const box::name_pairs& volumes, bool with_memory,
                          const progress_callback& report);

/// Runs `work` while the guest's file systems are frozen, if they can be, and records in the file
/// `last_copy_name` whether they were.
status while_guest_is_frozen(const virtual_machine& c, const std::function<status()>& work);
/// Returns the QEMU block node through which the guest writes to a volume; empty if there is none.
std::string writing_node(const hardware& has, const std::string& volume);

}  // namespace muster::instances::vms

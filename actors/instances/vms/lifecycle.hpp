#pragma once
#include "actors/instances/container_files.hpp"
#include "actors/instances/vms/hardware.hpp"

/// Starts and stops a VM, including one that arrives from another member. Runs in the helper
/// process, which holds the instance's lock.
namespace muster::instances::vms {

/// Returns the VM's QEMU process, if it is running.
std::optional<process_mark> qemu_of(const container& c);
/// Checks that the files in the VM's directory belong to this VM.
status check_own_files(const container& c);

/// Starts a VM. Resumes it if it has arrived completely by a live move, and boots it otherwise.
status start_vm(const helper_wish& w);
status stop_vm(const helper_wish& w);
/// Cleans up after a VM that has stopped.
status clean_up_vm(const helper_wish& w);
status pause_vm(const helper_wish& w);
status resume_vm(const helper_wish& w);
status reconfigure_vm(const helper_wish& w);

/// Records a fingerprint of each read-only disk in `all`, so that the target of a live migration
/// can check that its own copy of the disk is the same.
status mark_read_only_disks(const container& c, hardware& all);
/// Starts a QEMU that waits for the disks and the memory of a live move. The VM's hardware
/// description and empty disks must already have arrived.
status begin_incoming(const helper_wish& w);

// --- The following functions are also used by musterd, outside the helper process.

/// Returns the block nodes that a live move mirrors.
std::vector<std::string> writable_nodes(const hardware& of);
/// Returns a map from old to new UUID for the volumes and volume snapshots that move with an
/// incoming VM.
string_map moved_volumes_in(const std::string& dir);
/// Returns a socket that receives an incoming VM's disks (by NBD) or its memory.
result<int> incoming_socket(const std::string& directory, bool for_memory);
/// Succeeds if the incoming VM has arrived completely, so that a start would resume it.
status confirm_incoming(const std::string& directory);
/// Kills the QEMU process in this directory that is waiting for an incoming live migration, or to
/// be resumed after one. The VM's files are kept.
void kill_incoming(const std::string& directory);
/// Ends a live move to this member that will not be completed: kills the waiting QEMU process and
/// removes its cgroups.
void abandon_incoming(const std::string& data_dir, object_id id);

}  // namespace muster::instances::vms

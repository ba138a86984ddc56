#pragma once
#include "actors/host/qemu/qmp.hpp"

/// Copies the disks and the memory of a running VM. The caller holds the instance's lock.
namespace muster::instances::vms {

/// The block node of the root disk.
constexpr const char* root_node = "root";
/// Returns the name of the block node that a disk's node is copied to.
std::string copy_node_of(const std::string& node);
/// Returns the id of the QEMU job that copies a disk's node.
std::string job_of(const std::string& node);
/// Returns the size of a block node.
result<std::uint64_t> node_bytes(qmp& of, const std::string& node);

/// A callback that is called while a copy makes progress. If it returns a failure, the copy is
/// aborted.
using progress = std::function<status()>;

/// Starts mirroring each block node to the node named by `copy_node_of`, and waits until the copies
/// are in sync. After that, the copies receive every write.
status begin_mirrors(qmp& to, const std::vector<std::string>& nodes, const progress& keep_going);
/// Completes the QEMU mirror jobs and closes the copies, which receive no further writes.
status end_mirrors(qmp& to, const std::vector<std::string>& nodes);
/// Sends the VM's memory to a socket, and ends the disk mirrors once the guest is paused for the
/// switchover. After a success, the guest does not resume by itself.
status send_memory(qmp& to, int socket, const std::vector<std::string>& nodes,
                   const progress& keep_going);
/// Waits for the backup job of a node, and closes the copy.
status finish_backup_job(qmp& to, const std::string& node, const progress& keep_going);
/// Starts QEMU's NBD server on the socket "disk" in the run directory. Never export the node of a
/// guest's disk: QEMU 7.2 aborts when a client leaves a node that is in an I/O thread.
status start_nbd_server(qmp& to, const std::string& directory);
/// Sets QEMU's migration options, which must match on source and target.
status set_migration_options(qmp& with);
/// Cancels all disk copies and any migration, and stops the NBD server.
void cancel_copies(qmp& of);
/// Cancels all copies and resumes the VM in that directory.
status cancel_copies_and_resume(const std::string& directory);
/// Cancels all copies, and resumes the VM unless a user had paused the VM before.
status roll_back_sending(const std::string& directory);

}  // namespace muster::instances::vms

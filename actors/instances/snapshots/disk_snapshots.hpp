#pragma once
#include "actors/instances/snapshots/keeping.hpp"

/// Takes snapshots of a virtual machine. Each writable block volume that only this VM uses gets a
/// volume snapshot of the same point in time, which expires and is deleted with the VM's snapshot.
namespace muster::instances::vms {

/// Takes a snapshot of a VM: copies its disks and writes the snapshot records. A failure leaves no
/// snapshot.
status snapshot_disks(const subject& of, instance_snapshot made);
/// Deletes the volume snapshots that were taken with an instance snapshot.
status drop_volume_snapshots(const subject& of, const instance_snapshot& gone);

}  // namespace muster::instances::vms

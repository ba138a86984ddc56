#pragma once
#include "actors/host/qemu/hardware.hpp"
#include "actors/host/qemu/qmp.hpp"

/// The arguments of QEMU's `device_add` for disks and NICs.
namespace muster::instances::vms {

/// Returns the number of queue pairs of a NIC.
std::uint64_t nic_queues(const vm_device& one, const base_hardware& in);
arguments nic_device(const std::string& name, const vm_device& one, const base_hardware& in);
/// Guests find the disk as /dev/disk/by-id/…incus_NAME.
arguments disk_device(const std::string& name, const vm_device& one, const base_hardware& in);
/// Returns the controller of a disk whose model has `is_scsi_controller`. Removing the controller
/// removes the disk.
arguments controller_device(const std::string& name, const vm_device& one);
/// Returns the id of the disk itself, as opposed to its controller.
std::string drive_id_of(const std::string& name, const vm_device& one);
/// Returns the id of the disk's own I/O thread; empty if the disk has none.
std::string io_thread_of(const std::string& name, const vm_device& one);

}  // namespace muster::instances::vms

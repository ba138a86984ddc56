#pragma once
#include "actors/host/qemu/hardware.hpp"

/// Turns a VM's base hardware into QEMU's command line. Does no I/O.
namespace muster::instances::vms {

/// The I/O thread of the virtio-scsi controller.
constexpr const char* scsi_thread = "io-scsi";

/// Returns the number of request queues of the virtio-scsi controller.
std::uint64_t scsi_queues(const base_hardware& of);
/// Returns QEMU's arguments, except for the back ends that need descriptors. The VM begins paused,
/// with one CPU and no disks or NICs.
std::vector<std::string> arguments_for(const base_hardware& of, const virtual_machine& c);

}  // namespace muster::instances::vms

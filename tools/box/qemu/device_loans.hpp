#pragma once
#include "schemas/box/container.hpp"

/// Takes PCI and USB devices away from the host's drivers for a VM, and returns them. Each loan is
/// noted before the device changes hands, so that it can be returned after any crash. The notes are
/// in /run, because a reboot returns all devices.
namespace muster::instances::vms {

/// Binds the whole IOMMU group of a PCI device to vfio-pci, and lets the VM's QEMU open the group.
/// Returns the addresses that the VM gets: the device and, for a GPU, its other functions, such as
/// audio.
/// @errors errc::refused: the host or another VM uses the group
result<std::vector<std::string>> borrow_pci_device(const virtual_machine& c,
                                                   const std::string& address);

/// Returns a descriptor of the USB device.
/// @param number see `host_device::number`
result<int> borrow_usb_device(const virtual_machine& c, const std::string& address,
                              const std::string& number);

/// Gives the devices of a VM whose QEMU has ended back to the host's drivers.
status return_devices(const virtual_machine& c);

}  // namespace muster::instances::vms

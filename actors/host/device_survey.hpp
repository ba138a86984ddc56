#pragma once
#include "schemas/device_records.hpp"

namespace muster::host {

/// A device file below /dev.
struct device_node {
  std::string path;
  std::string subsystem;  ///< "block", "drm", "usb", "tty", "nvidia" and so on
};

/// Reads from sysfs which PCI and USB devices the host has at one moment.
class device_survey {
public:
  static constexpr std::size_t devices_max = 1024;

  /// @param root another directory tree, for tests
  explicit device_survey(std::string root = {});

  /// Returns the devices, without PCI bridges and USB hubs.
  [[nodiscard]] std::vector<host_device> devices() const;

  /// Returns the device files of a device and of everything that is connected through it.
  [[nodiscard]] std::vector<device_node> nodes_of(const host_device& device) const;

  /// Returns the device's `host_use`, or else names a disk of the device that the kernel holds, for
  /// example for ZFS. That test briefly locks the disks, so it is only for devices that an instance
  /// selects.
  [[nodiscard]] std::string probe_host_use(const host_device& device) const;

  /// Returns why a VM cannot take the device: like `probe_host_use`, but a process that has a
  /// device file open counts too.
  [[nodiscard]] std::string probe_any_use(const host_device& device) const;

  /// Returns whether the device is connected through the PCI device with this address.
  [[nodiscard]] bool is_behind(const host_device& device, const std::string& pci_address) const;

private:
  [[nodiscard]] std::string directory_of(const host_device& device) const;
  [[nodiscard]] std::vector<std::string> entries_of(const host_device& device) const;
  [[nodiscard]] std::string host_use_of(const host_device& device) const;
  [[nodiscard]] host_device read_pci(const std::string& address) const;

  std::string root_;
  /// The sysfs directories of all device files and network interfaces, relative to /sys.
  std::vector<std::string> entries_;
  std::string mounts_and_swaps_;
  std::string unreadable_table_;
};

/// Returns a number that rises whenever the kernel adds, removes or rebinds a device.
std::uint64_t device_event_count();

}  // namespace muster::host

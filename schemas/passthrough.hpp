#pragma once
#include "schemas/expanded.hpp"

/// The device types that select PCI and USB devices of the host: gpu, pci, usb and unix-hotplug.
/// Does no I/O.
namespace muster {

bool is_passthrough(const string_map& device);
/// Returns whether the device is of type gpu or pci. The other types select USB devices.
bool selects_pci(const string_map& device);
/// Returns whether an instance needs a matching host device in order to start.
bool is_required_hardware(const string_map& device);

/// Parses "01:00.0" or "0000:01:00.0", in either case, and returns the name in sysfs.
std::optional<std::string> parse_pci_address(std::string_view text);

/// Returns whether the keys of an instance's device select the host device.
bool selects(const string_map& device, const host_device& candidate);

/// The hardware that an instance needs.
struct device_request {
  device_map devices{};
  bool is_exclusive =
      false;  ///< a VM takes its devices from the host, whereas containers share them
};

device_request device_request_of(const state_view& s, const instance& row);

}  // namespace muster

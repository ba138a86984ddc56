#pragma once
#include "schemas/tables.hpp"

#include <vector>

/// The records of the hardware that instances can use. Part of schemas/records.hpp, which explains
/// the FIELDS_ macros.
namespace muster {

/// A PCI or USB device of a member.
struct host_device {
  std::string kind;     ///< "usb", "gpu", or "pci" for any other PCI device
  std::string address;  ///< the name in sysfs, such as "0000:01:00.0" or, for USB, "1-2"
  std::string vendor_id;
  std::string product_id;
  std::string serial{};
  /// For a GPU, the number of its DRM card, if it has a driver. For a USB device, its path below
  /// /dev/bus/usb, such as "001/004".
  std::string number{};
  std::string iommu_group{};  ///< empty if no IOMMU covers the device
  std::string host_use{};     ///< how the host itself uses the device; empty if it does not
  bool operator==(const host_device&) const = default;
};
#define FIELDS_host_device(F)                                                           \
  F(kind, Kind), F(address, Address), F(vendor_id, VendorId), F(product_id, ProductId), \
      F(serial, Serial), F(number, Number), F(iommu_group, IommuGroup), F(host_use, HostUse)

/// The processor that KVM can give to the VMs of a member, in QEMU's names. Empty without KVM.
struct host_cpu {
  std::string vendor{};
  std::vector<std::string> flags{};
  /// Maps CPU models to the comma-separated flags that the member lacks for them. Omits models for
  /// which many flags are missing.
  string_map models{};
  bool operator==(const host_cpu&) const = default;
};
#define FIELDS_host_cpu(F) F(vendor, Vendor), F(flags, Flags), F(models, Models)

/// The devices of a member. head.id is the member id.
struct device_report {
  static constexpr table where = table::device_report;
  record_head head;
  std::vector<host_device> devices;
  host_cpu cpu{};
  bool operator==(const device_report&) const = default;
};
#define FIELDS_device_report(F) F(devices, Devices), F(cpu, Cpu, sixth, 1)

}  // namespace muster

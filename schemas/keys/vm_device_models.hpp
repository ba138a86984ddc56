#pragma once
#include "schemas/basic/text_rules.hpp"

#include <string>
#include <string_view>
#include <vector>

/// The values of `io.bus` for the disks and NICs of VMs.
namespace muster {

/// Where a device is attached. Each place numbers its slots separately.
enum class vm_place : unsigned char { pci, scsi, sata, usb };

struct vm_device_model {
  std::string_view name;
  vm_place place;
  const char* driver;       ///< QEMU's device; null for a disk on a controller that every VM has
  bool is_scsi_controller;  ///< the device is a controller for this disk alone
  /// The model exists for imported guests. QEMU's code for it is rarely audited, so restricted
  /// projects need the permission for low-level keys. Debian's UEFI cannot boot from such a disk.
  bool is_legacy;
};

inline constexpr vm_device_model vm_disk_models[]{
    {"virtio-scsi", vm_place::scsi, nullptr, false, false},
    {"virtio-blk", vm_place::pci, "virtio-blk-pci", false, false},
    {"nvme", vm_place::pci, "nvme", false, false},
    {"sata", vm_place::sata, nullptr, false, false},
    {"usb", vm_place::usb, "usb-bot", true, false},
    {"lsi", vm_place::pci, "lsi53c895a", true, true},
    {"megasas", vm_place::pci, "megasas", true, true},
    {"mptsas", vm_place::pci, "mptsas1068", true, true},
    {"pvscsi", vm_place::pci, "pvscsi", true, true}};
inline constexpr vm_device_model vm_nic_models[]{
    {"virtio", vm_place::pci, "virtio-net-pci", false, false},
    {"e1000", vm_place::pci, "e1000", false, false},
    {"e1000e", vm_place::pci, "e1000e", false, false},
    {"usb", vm_place::usb, "usb-net", false, false},
    {"pcnet", vm_place::pci, "pcnet", false, true},
    {"rtl8139", vm_place::pci, "rtl8139", false, true},
    {"vmxnet3", vm_place::pci, "vmxnet3", false, true}};

/// Returns the model of that name in one of the tables, or null.
template <std::size_t Count>
constexpr const vm_device_model* find_model(const vm_device_model (&all)[Count],
                                            std::string_view name) {
  for (const auto& model : all)
    if (model.name == name) return &model;
  return nullptr;
}

template <std::size_t Count>
std::vector<std::string> model_names(const vm_device_model (&all)[Count]) {
  std::vector<std::string> names;
  for (const auto& model : all) names.emplace_back(model.name);
  return names;
}

/// Returns whether a value of `image.os` selects the default models for Windows.
inline bool is_windows_system(const std::string& name) {
  return text_rules::lower(name).find("windows") != std::string::npos;
}

constexpr bool is_legacy_model(std::string_view name) {
  const auto* disk = find_model(vm_disk_models, name);
  const auto* nic = find_model(vm_nic_models, name);
  return (disk && disk->is_legacy) || (nic && nic->is_legacy);
}

}  // namespace muster

#pragma once
#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

/// What this machine is made of, as /proc and /sys tell it.
namespace muster::host {

struct cpu_thread {
  std::uint64_t id = 0;
  std::uint64_t numa_node = 0;
  std::uint64_t thread = 0;  ///< place among those of its core
  bool is_online = true;
  bool is_isolated = false;
};
struct cpu_core {
  std::uint64_t core = 0;
  std::uint64_t die = 0;
  std::uint64_t mhz = 0;  ///< 0: not told
  std::vector<cpu_thread> threads;
  std::vector<std::string> flags;
  std::uint64_t cluster = 0;  ///< on ARM, core numbers are unique only within a cluster
};
struct cpu_cache {
  std::uint64_t level = 0;
  std::string type;
  std::uint64_t size_bytes = 0;
};
struct cpu_socket {
  std::uint64_t socket = 0;
  std::string name;
  std::string vendor;
  std::uint64_t mhz = 0;
  std::uint64_t mhz_min = 0;
  std::uint64_t mhz_max = 0;
  std::vector<cpu_cache> caches;
  std::vector<cpu_core> cores;
  std::uint64_t physical_address_bits = 0;
  std::uint64_t virtual_address_bits = 0;
};

/// Of the whole machine, or of one NUMA node. In bytes.
struct memory_use {
  std::uint64_t numa_node = 0;
  std::uint64_t total = 0;
  std::uint64_t used = 0;
  std::uint64_t hugepages_total = 0;
  std::uint64_t hugepages_used = 0;
  std::uint64_t hugepage = 0;
};

struct load_now {
  double average_1min = 0;
  double average_5min = 0;
  double average_15min = 0;
  std::uint64_t processes = 0;
};

memory_use look_at_memory(const std::string& root = {});

/// What somebody plans with.
struct machine {
  std::vector<cpu_socket> sockets;
  memory_use memory;
  std::vector<memory_use> nodes;
  load_now load;
  [[nodiscard]] std::uint64_t cpus() const;  ///< threads that are online
};
/// @param root of another tree, for tests; ends without a slash
machine look_at_machine(const std::string& root = {});

/// What NVIDIA's kernel module reports about a card. The `model` is empty for other cards.
struct nvidia_card {
  std::string model;
  std::string uuid;
  std::string minor;  ///< the number in /dev/nvidiaNUMBER
};

struct pci_device {
  std::string address;
  std::string driver;
  std::string driver_version;
  std::string vendor;  ///< by /usr/share/misc/pci.ids, where there is one
  std::string vendor_id;
  std::string product;
  std::string product_id;
  std::string class_id;  ///< "0200..": a network card, "03..": a graphics card
  std::uint64_t numa_node = 0;
  std::uint64_t iommu_group = 0;
  std::string usb_address;  ///< "BUS:DEVICE" of a card that is on USB instead
  std::string vpd_name;     ///< from the Vital Product Data
  std::map<std::string, std::string> vpd_entries;
  std::uint64_t virtual_functions = 0;
  std::uint64_t virtual_functions_max = 0;
  std::string physical_function;  ///< of an SR-IOV virtual function: the address of its card
  nvidia_card nvidia;
};
struct network_port {
  std::string name;
  std::string address;
  std::uint64_t port = 0;
  bool has_link = false;
  std::uint64_t mbit_per_s = 0;
  std::string duplex;
};
struct network_card {
  pci_device device;
  std::vector<network_port> ports;  ///< that this network namespace sees
};
struct disk_partition {
  std::string name;
  std::string device;  ///< "MAJOR:MINOR"
  std::uint64_t number = 0;
  std::uint64_t size_bytes = 0;
  bool is_read_only = false;
};
struct disk {
  std::string name;
  std::string device;
  std::string type;  ///< virtio, scsi, nvme, ...
  std::string model;
  std::string serial;
  std::string wwn;
  std::string firmware;
  std::string pci_address;
  std::uint64_t size_bytes = 0;
  std::uint64_t block_bytes = 0;
  std::uint64_t numa_node = 0;
  bool is_read_only = false;
  bool is_removable = false;
  bool rotates = false;
  std::vector<disk_partition> partitions;
  std::string id_link;    ///< its name in /dev/disk/by-id
  std::string path_link;  ///< its name in /dev/disk/by-path
  std::string usb_address;
  std::uint64_t rpm = 0;  ///< 0 if unknown
};
struct usb_interface {
  std::uint64_t number = 0;
  std::uint64_t class_id = 0;
  std::uint64_t subclass_id = 0;
  std::string class_name;  ///< from usb.ids, if that file is installed
  std::string subclass_name;
  std::string driver;
  std::string driver_version;
};

struct usb_device {
  std::uint64_t bus = 0;
  std::uint64_t device = 0;
  double mbit_per_s = 0;
  std::string vendor;
  std::string vendor_id;
  std::string product;
  std::string product_id;
  std::string serial;
  std::vector<usb_interface> interfaces;
};

/// A serial port on USB.
struct serial_device {
  std::string name;
  std::string device;
  std::string id_link;
  std::string path_link;
  std::string driver;
  usb_device adapter;
};

struct devices {
  std::vector<pci_device> pci;
  std::vector<network_card> network;
  std::vector<disk> disks;
  std::vector<usb_device> usb;
  std::vector<pci_device> usb_displays;
  std::vector<serial_device> serial;
};
devices look_at_devices(const std::string& root = {});

/// What its firmware says of the machine; empty where it says nothing.
struct system_about {
  std::vector<std::pair<std::string, std::string>> fields;
  /// firmware, chassis, motherboard
  std::vector<std::pair<std::string, std::map<std::string, std::string>>> parts;
};
system_about look_at_system(const std::string& root = {});

/// Returns a field of /etc/os-release, or an empty string.
std::string os_release_field(const char* field);

}  // namespace muster::host

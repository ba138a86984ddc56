#pragma once
#include "actors/host/qemu/drives.hpp"
#include "schemas/box/container.hpp"
#include "schemas/keys/vm_device_models.hpp"

/// Derives the hardware of a virtual machine from its configuration. Does no I/O.
namespace muster::instances::vms {

/// QEMU keeps a versioned machine type the same in later releases, so an upgrade of QEMU changes no
/// guest's hardware.
constexpr const char* pinned_machine_type = "pc-q35-7.2";

/// The hardware of a VM other than its disks and NICs. Only `cpus`, `mib` and `added_mib` change
/// while the VM runs; the other fields stay the same even across live migrations.
struct base_hardware {
  bool has_kvm = false;
  std::string processor;  ///< CPU model
  std::string firmware;   ///< "bios", "uefi" or "secure" (UEFI with secure boot)
  bool has_screen = false;
  std::uint64_t ports = 0;  ///< number of PCI Express ports
  std::uint64_t cpus_max = 1;
  std::uint64_t first_mib = 0;  ///< the memory size with which the VM was started
  std::uint64_t most_mib = 0;
  std::vector<std::string> raw{};  ///< the extra QEMU arguments from `raw.qemu`
  std::uint64_t cpus = 1;
  std::uint64_t mib = 0;  ///< the memory that the guest may use; the balloon device takes the rest
  std::vector<std::uint64_t> added_mib{};  ///< sizes of hot-plugged memory modules
  std::string machine = pinned_machine_type;
  /// Whether the VM lacks the devices that earlier releases cannot build: the USB controller, the
  /// config share, the port for qemu-guest-agent and the generation id.
  bool is_basic = true;
  std::string cpu_vendor{};  ///< with KVM, the vendor of the host on which the VM booted
  std::uint64_t queues = 1;  ///< of each virtio NIC and virtio-blk disk
  std::string generation_id{};
  bool is_windows = false;
  bool lacks_virtio = false;       ///< the screen and the pointer need no virtio driver
  bool has_shared_memory = false;  ///< virtiofsd can map the guest's memory
  bool has_huge_pages = false;
  bool has_tpm = false;
  bool has_watchdog = false;
  bool has_iommu = false;
  bool hides_virtualization = false;  ///< the CPU lacks the flags for nested VMs
  std::string topology{};             ///< see `vm_limits::topology`
  std::string memory_hotplug{};       ///< `limits.memory.hotplug` at the start
  bool has_startup_commands = false;  ///< `raw.qemu.qmp.*` may have added unknown hardware
};

/// A disk, a NIC, a shared directory or a host device of a VM.
struct vm_device {
  /// The attributes that define the device and where it is connected: see `class_of_attribute`.
  string_map attributes;
  string_map limits;         ///< the device's filters, rate limits and sizes, as they are stored
  std::uint64_t slot = 0;    ///< the device's port, or its id on the SCSI bus
  std::uint64_t boot = 0;    ///< position in the boot order, from 1; 0: not bootable
  bool is_leaving = false;   ///< the guest was asked to release the device, and may still do so
  bool is_connected = true;  ///< false if the host side of a NIC has to be set up again
  std::string
      io_engine{};  ///< how this host serves the device: io_uring or threads, vhost-net or qemu
  /// The parsed form of a disk's rates in `limits`.
  drive_throttle reads{};
  drive_throttle writes{};
  void copy_limits_from(const vm_device& other) {
    limits = other.limits;
    reads = other.reads;
    writes = other.writes;
  }
  /// Returns the model of a disk or NIC.
  [[nodiscard]] const vm_device_model& model() const;
  [[nodiscard]] vm_place place() const {
    return is_host_device() || kind() == "share" ? vm_place::pci : model().place;
  }
  [[nodiscard]] std::string kind() const { return value_in(attributes, "kind"); }
  [[nodiscard]] bool is_host_device() const { return kind() == "pci" || kind() == "usb"; }
  [[nodiscard]] bool is_read_only() const { return attributes.contains("readonly"); }
  bool operator==(const vm_device&) const = default;
};
using vm_device_map = std::map<std::string, vm_device>;

struct hardware {
  base_hardware base;
  /// The disks and NICs by device name. The names of built-in devices begin with a slash, which no
  /// configured device's name does.
  vm_device_map devices;
  /// Why the last attempt to apply a change failed, keyed by "devices.NAME" or by the limit's key.
  string_map failed{};
};

/// The virtualization capabilities of a host.
struct host_facts {
  bool has_kvm = false;
  bool has_screens = false;
  std::uint64_t cpus = 1;
  std::uint64_t memory_bytes = 0;
  std::string_view cpu_vendor{};
};

constexpr std::uint64_t memory_slots = 16;
constexpr std::uint64_t module_mib = 128;  ///< the unit in which Linux adds memory
constexpr std::uint64_t usb_ports = 15;    ///< the most that QEMU supports
/// The placeholder slot of a disk with `required=false` whose source is missing, so that the disk
/// is not attached.
constexpr std::uint64_t absent_slot = 999;
constexpr const char* agent_part = "/agent";
constexpr const char* cloud_init_part = "/cloud-init";

std::uint64_t mib_of(const vm_limits& limits, std::uint64_t server_bytes);
/// Checks that `limits.memory` does not exceed `limits.memory.hotplug`.
status check_memory_hotplug(const vm_limits& limits, std::uint64_t server_bytes);
/// Returns whether the VM gets a CD-ROM with cloud-init data.
bool wants_cloud_init(const virtual_machine& c);

/// Returns the VM's disks and NICs, without slots.
vm_device_map vm_devices_of(const virtual_machine& c);
/// Checks that QEMU can build the device.
/// @errors errc::bad_request
status check_device_model(const vm_device& one);
/// Assigns the device `one` a slot that no device in the hardware
/// `there` uses.
/// @errors errc::refused: all slots are taken
status find_slot(const hardware& there, vm_device& one);
/// Returns the hardware with which the VM starts.
/// @errors errc::bad_request names the invalid configuration key
result<hardware> plan_hardware(const virtual_machine& c, const host_facts& on, bool has_agent);
/// Returns whether the slot of the device `one` is unused among the devices of `there`.
bool is_slot_free(const hardware& there, const vm_device& one);
/// Returns the key in `container::config` that holds a NIC's MAC address for the next start, if
/// that address differs from the current address. The key is needed because, while a VM runs, the
/// NICs in its `container` struct keep the MAC addresses that the guest currently uses.
std::string next_hwaddr_key(const std::string& device);

/// These two functions return the file names of Debian's OVMF code and variables; empty for a BIOS.
std::string firmware_code(const base_hardware& of);
std::string firmware_variables(const base_hardware& of);

}  // namespace muster::instances::vms

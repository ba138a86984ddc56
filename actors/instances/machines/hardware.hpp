#pragma once
#include "actors/instances/container.hpp"

/// What a virtual machine is made of, by its configuration. Pure.
namespace muster::instances::machines {

/// What stays from its start to its end, wherever it moves, but for the last three.
struct board {
  bool has_kvm = false;
  std::string processor;  ///< model
  std::string firmware;   ///< bios, uefi or secure
  bool has_screen = false;
  std::uint64_t ports = 0;  ///< of PCI Express
  std::uint64_t cpus_max = 1;
  std::uint64_t first_mib = 0;  ///< memory that it began with
  std::uint64_t most_mib = 0;
  std::vector<std::string> raw{};  ///< words of `raw.qemu`
  std::uint64_t cpus = 1;
  std::uint64_t mib = 0;                   ///< that the guest may use; a balloon holds the rest
  std::vector<std::uint64_t> added_mib{};  ///< modules of memory that came later
};

/// A disk or an interface.
struct part {
  string_map fixed;          ///< what it is and where it is connected: see `class_of_attribute`
  string_map loose;          ///< filters, rates and sizes
  std::uint64_t slot = 0;    ///< its port, or its number on the SCSI bus
  std::uint64_t boot = 0;    ///< its place in the order of booting, from 1; 0: none
  bool is_leaving = false;   ///< the guest was asked to release it, and may still do so
  bool is_connected = true;  ///< false: the host side of a NIC has to be set up again
  [[nodiscard]] std::string kind() const { return value_in(fixed, "kind"); }
  [[nodiscard]] bool is_read_only() const { return fixed.contains("readonly"); }
  bool operator==(const part&) const = default;
};
using part_map = std::map<std::string, part>;

struct hardware {
  board base;
  part_map parts;       ///< by device; those of the server begin with a slash, which no device does
  string_map failed{};  ///< why the last attempt to apply a change failed, by its subject
};

/// What a server can do.
struct host_facts {
  bool has_kvm = false;
  bool has_screens = false;
  std::uint64_t cpus = 1;
  std::uint64_t memory_bytes = 0;
};

constexpr std::uint64_t memory_slots = 16;
/// The slot of a disk that is not required and does not exist.
constexpr std::uint64_t absent_slot = 999;
constexpr const char* agent_part = "/agent";
constexpr const char* cloud_init_part = "/cloud-init";

std::uint64_t cpus_of(const string_map& config);
std::uint64_t mib_of(const string_map& config, std::uint64_t server_bytes);
/// Size of the root disk among these devices.
std::uint64_t root_bytes_of(const device_map& devices);
/// Whether it gets a CD-ROM with data for cloud-init.
bool wants_cloud_init(const container& c);

/// Its devices, without places.
part_map parts_of(const container& c);
/// Gives `one` a slot that none of `there` has. @errors errc::refused: all are taken
status find_slot(const hardware& there, part& one);
/// For a start. @errors errc::bad_request names the key
result<hardware> plan_hardware(const container& c, const host_facts& on, bool has_agent);
/// Returns whether no device of `there` has the slot of `one`.
bool is_slot_free(const hardware& there, const part& one);
/// While a VM runs, its `container` has the MAC addresses that the guest uses. Returns the key in
/// `container::config` that holds a NIC's address for the next start, if that differs.
std::string next_hwaddr_key(const std::string& device);

/// Arguments for QEMU but for descriptors. It begins with one processor and no parts, and waits.
std::vector<std::string> arguments_for(const board& of, const container& c);
/// Files of Debian's OVMF; empty for a BIOS.
std::string firmware_code(const board& of);
std::string firmware_variables(const board& of);

}  // namespace muster::instances::machines

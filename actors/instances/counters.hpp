#pragma once
#include "actors/host/net_interfaces.hpp"
#include "schemas/state_view.hpp"
#include "storage/disk/disk_room.hpp"

namespace muster::instances {

using cgroup_values = std::map<std::string, std::uint64_t>;

/// An instance's reads and writes on one block device.
struct disk_use {
  std::uint64_t read_bytes = 0;
  std::uint64_t reads = 0;
  std::uint64_t written_bytes = 0;
  std::uint64_t writes = 0;
};

/// The kernel's counters for a running instance.
struct counters {
  cgroup_values memory;  ///< from memory.stat
  cgroup_values cpu;     ///< from cpu.stat or cpuacct.stat
  std::uint64_t oom_kills = 0;
  std::map<std::string, disk_use> disks;
  std::map<std::string, host::net_counts> networks;
  storage::disk_space root;
};
counters read_counters(const state_view& s, const instance& i, const std::string& data_dir,
                       pid_t init);
std::map<std::string, disk_use> read_disk_counters(const std::string& data_dir, object_id instance);
/// Of a VM, returns the counters of its interfaces on the host, by the names of its NIC devices.
std::map<std::string, host::net_counts> read_network_counters(const state_view& s,
                                                              const instance& i, pid_t init);

/// Returns the value of the first of `names` that exists, or 0. The two cgroup versions use
/// different names.
std::uint64_t first_of(const cgroup_values& all, std::initializer_list<const char*> names);

/// Returns "sda" for "8:0", or the number if the device is unknown.
std::string block_device_name(const std::string& number);
/// Returns the process's mounts in the format of /proc/mounts; empty if it has exited.
std::string read_mount_table(pid_t init);

}  // namespace muster::instances

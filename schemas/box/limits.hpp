#pragma once
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

/// The resource limits of an instance, as parsed values. Each default stands for an unset key.
namespace muster::instances {

/// The I/O rate of a disk, per second. 0 means no limit.
struct disk_rate {
  std::uint64_t bytes = 0;
  std::uint64_t operations = 0;
  bool operator==(const disk_rate&) const = default;
};

/// Limits the I/O on the block devices that hold a path of the host.
struct disk_bound {
  std::string path;
  disk_rate read;
  disk_rate write;
  bool operator==(const disk_bound&) const = default;
};

/// `limits.cpu.allowance`.
struct cpu_allowance {
  std::uint64_t percent = 100;  ///< the share of a busy CPU, relative to other instances
  std::uint64_t quota_us = 0;   ///< the CPU time in each period; 0 means no limit
  std::uint64_t period_us = 100'000;
  bool operator==(const cpu_allowance&) const = default;
};

/// The host CPUs on which an instance runs, and its share of their time.
struct cpu_limits {
  std::optional<std::uint64_t> count{};  ///< how many CPUs muster chooses; never set for a VM
  std::vector<std::uint64_t> pinned{};   ///< the CPUs that `limits.cpu` names
  std::vector<std::uint64_t> nodes{};    ///< the NUMA nodes that `limits.cpu.nodes` names
  bool is_node_balanced = false;         ///< muster chooses the least busy NUMA node
  cpu_allowance allowance{};
  std::uint64_t priority = 10;
  bool operator==(const cpu_limits&) const = default;
};

/// The limits on the host processes of an instance of either kind.
struct process_limits {
  cpu_limits cpu{};
  std::uint64_t disk_priority = 5;
  std::optional<std::int64_t> oom_priority{};
  bool operator==(const process_limits&) const = default;
};

/// `limits.memory`.
struct memory_size {
  std::uint64_t amount = 0;
  bool is_percentage = false;  ///< `amount` is a percentage of the host's memory, and not bytes
  bool operator==(const memory_size&) const = default;
  [[nodiscard]] std::uint64_t bytes(std::uint64_t host_bytes) const {
    return is_percentage ? host_bytes / 100 * amount : amount;
  }
};

/// `limits.hugepages.SIZE`.
struct huge_page_limit {
  std::string page_size;  ///< the kernel's name, such as "2MB"
  std::uint64_t bytes = 0;
  bool operator==(const huge_page_limit&) const = default;
};

/// The cgroup limits that only a container has.
struct container_limits {
  memory_size memory{};  ///< 0 means no limit
  bool is_memory_soft = false;
  bool may_swap = true;
  std::optional<std::uint64_t> swap_bytes{};
  std::optional<std::uint64_t> swap_priority{};
  std::optional<std::uint64_t> processes{};
  std::vector<huge_page_limit> huge_pages{};
  bool has_cpu_topology = false;  ///< a profile may set a topology, and the start then fails
  bool operator==(const container_limits&) const = default;
};

/// The limits that are virtual hardware of a VM.
struct vm_limits {
  std::uint64_t cpus = 1;
  std::string topology{};  ///< QEMU's form sockets=2,cores=4,threads=2, or empty
  memory_size memory{1U << 30};
  bool allows_memory_hotplug = true;
  std::optional<std::uint64_t> memory_hotplug_bytes{};
  bool has_huge_pages = false;
  bool operator==(const vm_limits&) const = default;
};

/// Limits the reads or the writes of a VM's disk.
struct drive_throttle {
  disk_rate rate{};
  disk_rate burst{};
  std::uint64_t burst_seconds = 1;
  bool operator==(const drive_throttle&) const = default;
};

}  // namespace muster::instances

#pragma once
#include "schemas/box/limits.hpp"
#include "schemas/keys/instance_key_table.hpp"
#include "schemas/records.hpp"

#include <array>
#include <optional>

/// What the limits of an instance are to the kernel. Pure.
namespace muster::instances {

/// A file of a cgroup, and what is written there.
struct group_value {
  std::string file;  ///< empty: this version of cgroups knows no such limit
  std::string value;
  bool operator==(const group_value&) const = default;
};

struct group_limit {
  group_value v1;
  group_value v2;
  bool is_set = false;   ///< else the values are those of a container without a limit
  bool is_sure = false;  ///< every kernel has it: it holds from the start, others soon after it
  bool operator==(const group_limit&) const = default;
};

/// With less not even the smallest container starts.
constexpr std::uint64_t memory_bytes_min = instance_memory_bytes_min;

constexpr std::array huge_page_sizes{"64KB", "1MB", "2MB", "1GB"};

/// Time of processors that it can have in a second. @param cpus of this server
std::int64_t cpu_ns_a_second(const cpu_limits& limits, std::int64_t cpus);

/// All limits that can change while it runs, but its processors. @param memory_bytes of this
/// server: what a limit in % is of. @param swappiness of this server: how readily the kernel swaps
/// out what has no priority of its own
std::vector<group_limit> limits_of(const process_limits& common, const container_limits& own,
                                   std::uint64_t memory_bytes,
                                   const std::string& swappiness = "60");

}  // namespace muster::instances

#pragma once
#include "schemas/box/limits.hpp"

#include <cstdint>
#include <map>
#include <set>

/// Chooses the host CPUs on which a container runs. Does no I/O.
namespace muster::instances {

using cpu_list = std::set<std::uint64_t>;

struct processors {
  cpu_list online;
  std::map<std::uint64_t, cpu_list> nodes;  ///< CPUs of each NUMA node
  std::map<std::uint64_t, int> taken{};     ///< number of other containers pinned to each CPU
};

/// Parses a CPU list in the kernel's format: "0-2,5", or "3".
cpu_list parse_cpu_list(const std::string& text);
std::string cpu_text(const cpu_list& cpus);

/// Returns whether the container's CPUs are chosen automatically, based on those of other
/// containers.
bool has_automatic_cpus(const cpu_limits& limits);
/// Returns the CPUs for `limits.cpu` and `limits.cpu.nodes`. Skips CPUs that do not exist, and
/// prefers the least used ones where there is a choice.
/// @param now the container's current CPUs, which it keeps unless others are better
cpu_list choose_cpus(const cpu_limits& limits, const processors& server, const cpu_list& now = {});

}  // namespace muster::instances

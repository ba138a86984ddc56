#pragma once
#include "actors/host/limits/limits_core.hpp"
#include "schemas/box/container.hpp"
#include "schemas/records.hpp"

#include <cstdint>
#include <string_view>

/// Rates as devices have them in their configuration. Pure.
namespace muster::instances {

/// Of a network, in bits a second: "100Mbit", "1Gibit"; none: it is damaged, or 0.
std::optional<std::uint64_t> bit_rate(std::string_view text);

/// Of copies, in bytes a second, as rsync writes them: "500" (KiB), "20M", "20MB"; 0: no bound;
/// none: it is damaged
std::optional<std::uint64_t> copy_rate(std::string_view text);

/// "30MB", "500iops" or "30MB,500iops"; none: it is damaged, or 0.
std::optional<disk_rate> disk_rate_of(std::string_view text);

/// Holds a container to such rates on a block device, "254:0".
std::vector<group_limit> disk_limits(const std::string& device, disk_rate read, disk_rate write);

/// Returns a NIC's limits.DIRECTION, or else limits.max, in bits.
/// @param suffix of the key: empty, ".burst" or ".bucket"
std::optional<std::uint64_t> nic_limit(const string_map& device, const std::string& direction,
                                       const std::string& suffix);

}  // namespace muster::instances

#pragma once
#include "schemas/box/container.hpp"

#include <optional>

/// The burst limits of VM disks.
namespace muster::instances {

/// Returns the seconds of a duration such as "90s" or "1m30s"; nothing unless it is from 1 s to 24
/// h.
std::optional<std::uint64_t> burst_seconds(std::string_view text);
/// Returns why the burst keys of a disk device do not fit its other limits; empty if they do.
std::string burst_conflict(const string_map& device);

}  // namespace muster::instances

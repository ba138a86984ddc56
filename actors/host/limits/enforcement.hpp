#pragma once
#include "schemas/basic/result.hpp"
#include "schemas/box/container.hpp"

namespace muster::instances {

/// Checks that the cgroups of a running instance have a file for each limit of `all_limits`, and
/// that each I/O limit has a block device.
/// @param applied the outcome of applying the limits, which matters only if any limit is set
/// @errors errc::refused names the limits that are not enforced, and why
status check_limits_enforced(const container& c, const status& applied);

}  // namespace muster::instances

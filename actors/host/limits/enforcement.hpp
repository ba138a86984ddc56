#pragma once
#include "schemas/basic/result.hpp"
#include "schemas/box/container.hpp"

namespace muster::instances {

bool has_nic_rates(const container& c);

/// Returns whether the member's cgroups cannot enforce a running instance's limit of memory, CPUs
/// or processes. The limits of projects rely on these, so the operator must repair the host.
bool lacks_basic_controller(const container& c);

/// Checks that the cgroups of a running instance have a file for each limit of `all_limits`,
/// that each I/O limit has a block device, and that each rate limit of a NIC has its tc rule.
/// @param applied the outcome of applying the limits, which matters only if any limit is set
/// @errors errc::refused names the limits that are not enforced, and why
status check_limits_enforced(const container& c, const status& applied);

}  // namespace muster::instances

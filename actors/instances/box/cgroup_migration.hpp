#pragma once

namespace muster::instances {

/// Speeds up upcoming cgroup migrations. The first migration of a process waits until each CPU has
/// scheduled (10 to 20 ms); those soon after it do not. This function overlaps that wait with other
/// work by repeatedly moving this process into its current cgroup for a second. Returns at once.
void prepare_cgroup_migration();

}  // namespace muster::instances

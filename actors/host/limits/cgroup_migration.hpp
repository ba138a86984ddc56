#pragma once

namespace muster::instances {

/// Speeds up upcoming moves of processes between cgroups. In the kernel, the first such move waits
/// until every CPU has run the scheduler (10 to 20 ms), but moves that follow soon do not wait.
/// This function takes that wait in the background, by repeatedly moving this process into its
/// current cgroup for a second. Returns at once.
void prepare_cgroup_migration();

}  // namespace muster::instances

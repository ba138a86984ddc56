#pragma once

namespace muster::instances {

/// The first move of a process between control groups waits until each processor has scheduled, 10
/// to 20 ms; those soon after it do not. This lets that pass beside other work: this process is
/// moved to where it is, again and again for a second. Returns at once.
void expect_group_moves();

}  // namespace muster::instances

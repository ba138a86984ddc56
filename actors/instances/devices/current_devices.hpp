#pragma once
#include "actors/instances/instance_driver.hpp"
#include "actors/state/networks/leases.hpp"

namespace muster::instances {

/// Returns whether the instance is stopped, or runs with the devices of its configuration. A NIC
/// on an overlay network takes its address from its lease, so the driver cannot see that the
/// configuration asks for another address.
inline bool has_current_devices(const instance_driver& driver, const state_view& state,
                                const instance& row, const container& wanted) {
  return driver.has_devices(wanted) &&
         (state::has_leases(state, row) || driver.pid_of(row.head.id) == 0);
}

}  // namespace muster::instances

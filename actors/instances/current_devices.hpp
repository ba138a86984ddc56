#pragma once
#include "actors/instances/drivers/drivers.hpp"
#include "actors/state/device_claims.hpp"
#include "actors/state/networks/leases.hpp"

namespace muster::instances {

/// Returns whether the instance is stopped, or runs with the devices of its configuration. A NIC
/// on an overlay network takes its address from its lease, so the driver cannot see that the
/// configuration asks for another address.
inline bool has_current_devices(const instance_drivers& drivers, const state_view& state,
                                const instance& row, const container& wanted) {
  if (is_machine(row) && drivers.processes->pid_of(row.head.id) != 0 &&
      state::claims_while_running(state, row) != row.claims)
    return false;
  return drivers.runtime_of(wanted).has_devices(wanted) &&
         (state::has_leases(state, row) || drivers.processes->pid_of(row.head.id) == 0);
}

}  // namespace muster::instances

#pragma once
#include "schemas/state_view.hpp"

/// Maintains `instance::claims`, so that no two VMs get the same host device. Does no I/O.
namespace muster::state {

/// Returns the claims that a running VM should have: the PCI devices that it holds, and the free
/// USB devices that its configuration selects now.
string_map claims_while_running(const state_view& s, const instance& row);

/// Drops the claims of a VM that has stopped and is not meant to start again.
void release_idle_claims(instance& row);

/// Checks a change of the passthrough devices of an instance.
/// @errors errc::bad_request
status check_passthrough_change(const state_view& s, const instance& row, const device_map& before,
                                const device_map& after);

}  // namespace muster::state

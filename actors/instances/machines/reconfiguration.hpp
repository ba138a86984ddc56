#pragma once
#include "actors/instances/machines/fitting.hpp"

/// Applies configuration changes to a running virtual machine.
namespace muster::instances::machines {

/// Applies each change on its own, filters first. `has` records what was done, and what failed.
/// For the helper, which holds the instance's lock.
/// @errors errc::refused names every change that failed
status refit(const workshop& w, hardware& has);
/// Connects the NICs and forwards of a VM that has been moved here. A failure does not stop the
/// guest: it is recorded in `has`, and the next `refit` tries again.
void connect_after_move(const container& c, hardware& has);
/// Returns whether `refit` has nothing to do.
bool fits(const container& c);

}  // namespace muster::instances::machines

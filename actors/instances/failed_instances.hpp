#pragma once
#include "actors/instances/instances_actor.hpp"

/// Handles the instances whose processes run although the instance no longer works.
namespace muster::instances {

/// Returns whether muster starts the instance again after a crash.
bool restarts_after_crash(const state_view& s, const instance& row);

/// Kills a failed VM that restarts after a crash, so that the reconciler finds the crash. For any
/// other VM, raises or resolves the warnings about its faults.
void handle_vm_fault(const instances_settings& with, const acting_member& me, const instance& row);
/// Resolves the warnings about the faults that the VM no longer has.
void resolve_vm_faults(const instances_settings& with, const acting_member& me,
                       const instance& row);

/// Raises or resolves the warnings about the failed file systems of a pool's root disks and custom
/// volumes. Kills the instances that a restart gives a working disk, if they restart after a crash.
void handle_failed_volumes(const instances_settings& with, const acting_member& me,
                           const std::string& pool);
/// Resets the failed volumes of an instance that is about to start: see `reset_failed_volume`.
/// @errors errc::busy: another running instance uses such a volume
status reset_failed_volumes(const instances_settings& with, const state_view& s,
                            const instance& row);

}  // namespace muster::instances

#pragma once
#include "actors/workflows/calls.hpp"
#include "actors/workflows/context.hpp"
#include "actors/workflows/placement/vm_support.hpp"

/// Live migration of VMs, with their disks, to another member. Snapshots are sent first; then the
/// disk is mirrored and the memory is copied to a waiting QEMU on the target. When both QEMUs are
/// paused, the target commits itself as the owner and resumes the VM. That log entry applies only
/// if the VM's record is unchanged, so the old owner resolves an unknown outcome by changing the
/// record: exactly one of the two members then owns the VM, and only that member resumes it.
namespace muster::workflows {

/// Live-migrates the VM. Blocks the calling thread. After a failure the VM keeps running on this
/// member.
/// @errors errc::unknown_outcome: the VM stays paused until the cluster answers
status move_live(const context& ctx, const caller& by, const instance& i, const member& to);

// --- Functions that run on the target member

/// Runs one step of an incoming live migration.

/// @param expected log index of the VM's record, for `resume`
status receive_live_move(const context& ctx, const caller& by, const instance& i,
                         calls::live_move_step next, log_index expected);

}  // namespace muster::workflows

#pragma once
#include "actors/workflows/context.hpp"

/// Live migration of VMs, with their disks, to another member. Snapshots are sent first; then the
/// disk is mirrored and the memory is copied to a waiting QEMU on the target. When both QEMUs are
/// paused, the target commits itself as the owner and resumes the VM. That log entry applies only
/// if the VM's record is unchanged, so the old owner resolves an unknown outcome by changing the
/// record: exactly one of the two members then owns the VM, and only that member resumes it.
namespace muster::workflows {

/// Returns whether the instance's configuration asks for live migration.
bool wants_live_move(const state_view& s, const instance& i);
/// Checks that a VM of this member can be live-migrated in its current state.
/// @errors errc::bad_request, for example if the VM is paused
status check_live_move(const context& ctx, const instance& i);
/// Live-migrates the VM. Blocks the calling thread. After a failure the VM keeps running on this
/// member.
/// @errors errc::unknown_outcome: the VM stays paused until the cluster answers
status move_live(const context& ctx, const caller& by, const instance& i, const member& to);

// --- Functions that run on the target member

/// Runs one step of an incoming live migration.
/// @param step begin, wait, wake or end
/// @param expected log index of the VM's record, for `wake`
status receive_live_move(const context& ctx, const caller& by, const instance& i,
                         const std::string& step, log_index expected);

}  // namespace muster::workflows

#pragma once
#include "actors/workflows/calls.hpp"
#include "actors/workflows/context.hpp"
#include "actors/workflows/vm_level.hpp"

/// Finds out which members can run VMs, and which have KVM. Members are asked whenever a VM is
/// placed, because their installed software can change without a change of the cluster state.
namespace muster::workflows {

using calls::vm_support;
using vm_support_map = std::map<member_id, vm_support>;

/// Returns this member's VM support. Blocks the calling thread.
vm_support local_vm_support(const context& ctx);
/// Returns the VM support of all members. A member that does not answer counts as unable to run
/// VMs. Blocks the calling thread.
vm_support_map vm_support_of(const context& ctx, const state_view& s);
/// Excludes from a placement the members that cannot run VMs, and makes the scheduler prefer
/// members with KVM.
void exclude_without_vm_support(const vm_support_map& all, scheduler::wish& of);
/// Applies `exclude_without_vm_support` to a placement request.
/// @errors errc::bad_request: the target cannot run VMs, or no member can
status filter_by_vm_support(const context& ctx, const state_view& s,
                            scheduler::placement_wish& asked);
/// Excludes the members without a 32-bit mode if the instance has a 32-bit architecture.
void exclude_without_personality(const vm_support_map& all, scheduler::wish& of);
/// Applies `exclude_without_personality` to a placement request. Queries the members only if the
/// instance has a 32-bit architecture.
/// @errors errc::bad_request if the target has no 32-bit mode
status filter_by_personality(const context& ctx, const state_view& s,
                             scheduler::placement_wish& asked);

/// Returns whether the instance's configuration asks for live migration.
bool wants_live_move(const state_view& s, const instance& i);

/// Checks that a VM of this member can be live-migrated in its current state.
/// @errors errc::bad_request, for example if the VM is paused
status check_live_move(const context& ctx, const instance& i);

}  // namespace muster::workflows

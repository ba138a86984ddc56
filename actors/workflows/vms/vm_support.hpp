#pragma once
#include "actors/workflows/context.hpp"

/// Finds out which members can run VMs, and which have KVM. Members are asked whenever a VM is
/// placed, because their installed software can change without a change of the cluster state.
namespace muster::workflows {

struct vm_support {
  bool runs_vms = false;
  bool has_kvm = false;
  std::string why{};  ///< why VMs or KVM are unavailable
  /// Whether the member's kernel or processor cannot run 32-bit programs.
  bool lacks_personalities = false;
};
using vm_support_map = std::map<member_id, vm_support>;

/// Checks that all members run a release that supports VMs.
/// @errors errc::unavailable
status check_all_support_vms(const state_view& s);

/// Returns this member's VM support as JSON. Blocks the calling thread.
std::string local_vm_support(const context& ctx);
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

}  // namespace muster::workflows

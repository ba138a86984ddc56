#pragma once
#include "actors/workflows/context.hpp"

/// Which members can run VMs, and how. Members are asked when a VM is placed, since their installed
/// software can change without a record.
namespace muster::workflows {

struct ability {
  bool runs_machines = false;
  bool has_kvm = false;
  std::string why{};                 ///< why VMs or KVM are unavailable
  bool lacks_personalities = false;  ///< its kernel or processor runs no 32-bit programs
};
using abilities = std::map<member_id, ability>;

/// Checks that all members run a release that supports VMs.
/// @errors errc::unavailable
status check_machines_known(const state_view& s);

/// Returns this member's VM support as JSON. Blocks.
std::string own_ability(const context& ctx);
/// Returns the VM support of all members. A member that does not answer counts as unable. Blocks.
abilities abilities_of(const context& ctx, const state_view& s);
/// Excludes the members that cannot run VMs. Members with KVM are preferred.
void bar_unable(const abilities& all, scheduler::wish& of);
/// Applies `bar_unable` to a placement request.
/// @errors errc::bad_request: the target cannot run VMs, or no member can
status heed_abilities(const context& ctx, const state_view& s, scheduler::placement_wish& asked);
/// Excludes the members without a 32-bit mode if the instance has a 32-bit architecture.
void bar_without_personality(const abilities& all, scheduler::wish& of);
/// Applies `bar_without_personality` to a choice. Asks the members only for a 32-bit instance.
/// @errors errc::bad_request if the target has no 32-bit mode
status heed_personalities(const context& ctx, const state_view& s,
                          scheduler::placement_wish& asked);

}  // namespace muster::workflows

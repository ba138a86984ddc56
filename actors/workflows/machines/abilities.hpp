#pragma once
#include "actors/workflows/context.hpp"

/// Which members run virtual machines, and how. They are asked when a machine needs a place: what
/// is installed there changes without a record.
namespace muster::workflows {

struct ability {
  bool runs_machines = false;
  bool has_kvm = false;
  std::string why{};                 ///< not the first of them
  bool lacks_personalities = false;  ///< its kernel or processor runs no 32-bit programs
};
using abilities = std::map<member_id, ability>;

/// Whether all members know what a machine is. @errors errc::unavailable
status check_machines_known(const state_view& s);

/// As JSON. Blocks.
std::string own_ability(const context& ctx);
/// Of all members; who does not answer runs none. Blocks.
abilities abilities_of(const context& ctx, const state_view& s);
/// Those with KVM come first.
void bar_unable(const abilities& all, scheduler::wish& of);
/// The same for a choice. @errors errc::bad_request: its target runs none, or nobody does
status heed_abilities(const context& ctx, const state_view& s, scheduler::placement_wish& asked);
/// Excludes the members without a 32-bit mode if the instance has a 32-bit architecture.
void bar_without_personality(const abilities& all, scheduler::wish& of);
/// Applies `bar_without_personality` to a choice. Asks the members only for a 32-bit instance.
/// @errors errc::bad_request if the target has no 32-bit mode
status heed_personalities(const context& ctx, const state_view& s,
                          scheduler::placement_wish& asked);

}  // namespace muster::workflows

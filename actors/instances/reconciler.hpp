#pragma once
#include "actors/instances/instances_actor.hpp"

#include <caf/typed_event_based_actor.hpp>

/// The part of the instances actor that compares the instances with their records. A round lists
/// the instances' directories, lets one worker for each pool observe them, and then plans. An
/// instance on which work has ended since its observation began is left to the next round.
namespace muster::instances {

using actor_pointer = instances_handle::stateful_pointer<instances_state>;

void begin_round(actor_pointer self, bool is_periodic);
void on_identity_confirmed(actor_pointer self, const identity_confirmed& m);
void on_boot_planned(actor_pointer self, const boot_planned& m);
void on_pool_observed(actor_pointer self, const pool_observed& m);
void on_correction_done(actor_pointer self, const correction_done& m);
void on_pool_maintained(actor_pointer self, const pool_maintained& m);
void on_member_maintained(actor_pointer self, const member_maintained& m);
void on_trash_checked(actor_pointer self, const trash_checked& m);

// The rest of the actor provides these functions.

/// Returns the time of a clock that only goes forward. Never 0.
std::uint64_t now_ms(const instances_settings& with);
/// Queues an order of the actor's own. Its failure is logged, and a later round gives it again.
void take_own_order(actor_pointer self, due_order what);
/// Lets the orders begin that have waited while the instances were in `instances_state::held`.
void release_held(actor_pointer self, const std::set<object_id>& ids);
void schedule_early_look(actor_pointer self);

}  // namespace muster::instances

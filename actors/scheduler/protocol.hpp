#pragma once
#include "actors/scheduler/placement_wish.hpp"

#include <caf/allowed_unsafe_message_type.hpp>
#include <caf/typed_actor.hpp>

/// The messages of the scheduler actor.
namespace muster::scheduler {

struct place_next {
  placement_wish what;
  bool leader_cannot = false;  ///< the leader runs an earlier release, so this member chooses
};
struct placement_reply {
  result<placement> decision = placement{};
};

/// Asks for the members, with a recent measurement of their load.
struct show_fleet {
  bool is_urgent = false;  ///< do not wait for a silent member's measurement
};

/// Many records have changed.
struct look_at_rows {};
/// Any record may have changed.
struct rows_replaced {};
using scheduler_handle =
    caf::typed_actor<caf::replies_to<place_next>::with<placement_reply>,
                     caf::replies_to<show_fleet>::with<fleet>, caf::reacts_to<look_at_rows>,
                     caf::reacts_to<rows_replaced>>;

}  // namespace muster::scheduler

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::scheduler::place_next)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::scheduler::show_fleet)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::scheduler::look_at_rows)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::scheduler::rows_replaced)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::scheduler::placement_reply)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::scheduler::fleet)

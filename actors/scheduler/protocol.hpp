#pragma once
#include "actors/link/inspection.hpp"
#include "actors/scheduler/placement_wish.hpp"
#include "actors/scheduler/planned_moves.hpp"

#include <caf/allowed_unsafe_message_type.hpp>
#include <caf/typed_actor.hpp>

#include <future>

/// The messages of the scheduler actor.
namespace muster::scheduler {

struct place_next {
  placement_wish what;
  bool leader_cannot = false;  ///< the leader runs an earlier release, so this member chooses
};
struct placement_reply {
  result<placement> decision = placement{};
};

/// Asks for the ranking of the members for one instance of an evacuation, a failover or a
/// rebalancing. Every member answers, and nothing is reserved.
struct rank_next {
  planned_move move;
};
/// Asks for the moves of a rebalancing.
struct balance_next {
  balance_request request;
};
struct balance_reply {
  std::vector<shift> moves;
};

/// Asks for the members, with the last measurement of their load.
struct show_fleet {};

/// Starts a measurement of the members' load if the last measurement is old.
struct measure_loads {};
struct measurement {
  /// Valid if the sender should wait for the measurement before it sends its request.
  std::shared_future<std::map<member_id, measured>> pending;
  bool is_first = false;  ///< no earlier measurement exists
};

/// Many records have changed.
struct look_at_rows {};
/// Any record may have changed.
struct rows_replaced {};
using scheduler_handle =
    caf::typed_actor<caf::replies_to<place_next>::with<placement_reply>,
                     caf::replies_to<rank_next>::with<placement_reply>,
                     caf::replies_to<balance_next>::with<balance_reply>,
                     caf::replies_to<measure_loads>::with<measurement>,
                     caf::replies_to<show_fleet>::with<fleet>, caf::reacts_to<look_at_rows>,
                     caf::reacts_to<rows_replaced>, caf::reacts_to<link::inspect>>;

}  // namespace muster::scheduler

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::scheduler::place_next)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::scheduler::rank_next)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::scheduler::balance_next)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::scheduler::balance_reply)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::scheduler::measure_loads)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::scheduler::measurement)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::scheduler::show_fleet)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::scheduler::look_at_rows)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::scheduler::rows_replaced)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::scheduler::placement_reply)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::scheduler::fleet)

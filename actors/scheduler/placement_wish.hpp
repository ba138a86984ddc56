#pragma once
#include "actors/scheduler/scheduler_core.hpp"
#include "schemas/passthrough.hpp"

namespace muster::scheduler {

/// The longest wait for the scheduler's choice.
inline constexpr auto choice_time_max = std::chrono::seconds(2);

/// A request to choose the member for a new instance. Other members send it to the leader's
/// scheduler.
struct placement_wish {
  using reply = placement;
  project_id project;
  std::string name;
  wish bounds;
  member_id target{};  ///< if set, the only member that may be chosen
  bool only_look =
      false;  ///< nothing will be created: nothing is reserved, and the reply covers all members
  bool is_given_up = false;  ///< releases the reservation of an instance that will not be created
  device_request devices{};
  bool will_start = false;  ///< the host devices must be free now
  /// The member on which a copy is made before it moves to the chosen member. The reservation lasts
  /// while the copy's record names this member.
  member_id copied_on{};
};

}  // namespace muster::scheduler

#pragma once
#include "schemas/tables.hpp"

#include <vector>

namespace muster {

/// What an evacuation does with one instance.
struct evacuation_step {
  row_key instance;
  /// The member that the instance moves to. If unset, the instance is stopped where it is.
  member_id target;
  bool force = false;      ///< the instance is stopped without a clean shutdown
  bool must_move = false;  ///< the evacuation fails if the instance cannot be moved
  bool was_running = false;
  std::string reason;  ///< why this target was chosen, or why there is none
  bool operator==(const evacuation_step&) const = default;
};
#define FIELDS_evacuation_step(F)                                                    \
  F(instance, Instance), F(target, Target), F(force, Force), F(must_move, MustMove), \
      F(was_running, WasRunning), F(reason, Reason)

/// The plan for evacuating a member, stored until the evacuation ends. head.id is the member's id.
struct evacuation_plan {
  static constexpr table where = table::evacuation_plan;
  record_head head;
  /// The requested evacuation mode. If empty, each instance's `cluster.evacuate` applies.
  std::string mode;
  /// False until `steps` has been computed; only `mode` is valid before that.
  bool is_decided = false;
  std::vector<evacuation_step> steps;
  bool operator==(const evacuation_plan&) const = default;
};
#define FIELDS_evacuation_plan(F) F(mode, Mode), F(is_decided, IsDecided), F(steps, Steps)

}  // namespace muster

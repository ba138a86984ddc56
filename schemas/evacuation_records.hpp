#pragma once
#include "schemas/tables.hpp"

#include <vector>

namespace muster {

/// What an evacuation does with one instance.
struct evacuation_step {
  row_key instance;
  member_id target;        ///< none: the instance is stopped where it is
  bool force = false;      ///< it is stopped without a clean shutdown
  bool must_move = false;  ///< the evacuation fails if the instance stays
  bool was_running = false;
  std::string reason;  ///< why this target was chosen, or why there is none
  bool operator==(const evacuation_step&) const = default;
};
#define FIELDS_evacuation_step(F)                                                    \
  F(instance, Instance), F(target, Target), F(force, Force), F(must_move, MustMove), \
      F(was_running, WasRunning), F(reason, Reason)

/// The plan of an evacuation, kept until the evacuation ends. head.id is the member id.
struct evacuation_plan {
  static constexpr table where = table::evacuation_plan;
  record_head head;
  std::string mode;         ///< as requested; empty: each instance's `cluster.evacuate`
  bool is_decided = false;  ///< false: only the mode is known yet
  std::vector<evacuation_step> steps;
  bool operator==(const evacuation_plan&) const = default;
};
#define FIELDS_evacuation_plan(F) F(mode, Mode), F(is_decided, IsDecided), F(steps, Steps)

}  // namespace muster

#pragma once
#include "actors/workflows/context.hpp"

namespace muster::drills {

/// What the steps of one drill share. A step fails with errc::busy to skip the drill; any other
/// error makes the drill fail.
struct rehearsal {
  const workflows::context& ctx;
  instance row;
  instances::container real;  ///< the instance as it would run on this member
  instances::container copy;
  drill_result& report;
  /// Returns an error once the drill has to end, for example because a real failover may need the
  /// replica.
  std::function<status()> keep_going;
};

}  // namespace muster::drills

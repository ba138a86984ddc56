#pragma once
#include "schemas/basic/result.hpp"

#include <functional>

namespace muster::instances {

/// Runs the steps in order, and stops at the first step that fails. Returns that failure.
inline status run_steps(std::initializer_list<std::function<status()>> steps) {
  for (const auto& step : steps) MUSTER_TRY(step());
  return ok();
}

}  // namespace muster::instances

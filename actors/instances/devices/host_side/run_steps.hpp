#pragma once
#include "schemas/basic/result.hpp"

#include <functional>

namespace muster::instances {

/// Runs the steps in order, up to the first that fails.
inline status run_steps(std::initializer_list<std::function<status()>> steps) {
  for (const auto& step : steps)
    if (auto done = step(); !done) return done;
  return ok();
}

}  // namespace muster::instances

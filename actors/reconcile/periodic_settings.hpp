#pragma once
#include "schemas/stop_member.hpp"

#include <chrono>

namespace muster::workflows {

struct periodic_settings {
  const char* name = "";
  /// Runs one reconciliation, and returns the delay until the next. May block.
  std::function<std::chrono::milliseconds()> reconcile;
  raft::stop_member stop;
};

}  // namespace muster::workflows

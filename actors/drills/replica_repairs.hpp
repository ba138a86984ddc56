#pragma once
#include "actors/workflows/context.hpp"

namespace muster::drills {

/// Repairs the replicas of this member's instances that a drill has found damaged: sends a full
/// sync, and repeats the drill. Not thread-safe.
class replica_repairs {
public:
  /// Blocks.
  void repair_due(const workflows::context& ctx);

private:
  struct attempt {
    log_index result;  ///< identifies the drill result that the attempt has left
    std::chrono::steady_clock::time_point next;
  };
  std::map<object_id, attempt> attempts_;
};

}  // namespace muster::drills

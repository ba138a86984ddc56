#pragma once
#include "actors/workflows/context.hpp"

#include <chrono>
#include <optional>

namespace muster::workflows {

/// An instance that exits is restarted only after its current order. An order that waits for a
/// client or for another server uses this class to give way.
class restart_watch {
public:
  restart_watch(const context& ctx, const instance& i);

  /// Call this about once a second. Fails once a restart has been delayed for ten seconds.
  status check();

private:
  [[nodiscard]] bool runs() const;
  [[nodiscard]] bool may_await_restart() const;

  const context& ctx_;
  const row_key key_;
  const std::string name_;
  const bool was_running_;
  std::optional<std::chrono::steady_clock::time_point> down_since_;
};

}  // namespace muster::workflows

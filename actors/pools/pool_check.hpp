#pragma once
#include "actors/pools/pool_driver.hpp"
#include "storage/threads/tasks.hpp"

#include <chrono>

namespace muster::keeper {

/// Checks and maintains one pool in threads of its own, so that storage that hangs delays no other
/// pool.
class pool_check {
public:
  using clock = std::chrono::steady_clock;

  /// Starts the check and the maintenance, each unless it is running or was done recently.
  void start_if_due(const pool_driver& of, const pool_request& request);
  /// Returns the result of a check once: what is wrong with the pool, or an empty text. While a
  /// check is overdue, the text says so.
  std::optional<std::string> take_damage();
  /// Returns the result of a maintenance once.
  std::optional<status> take_maintenance();
  /// Waits briefly for the threads, and returns whether none runs any more.
  [[nodiscard]] bool await_idle() const;

private:
  storage::task<std::pair<std::string, clock::duration>> check_;
  storage::task<std::pair<status, clock::duration>> maintenance_;
  clock::time_point began_;
  clock::time_point next_check_;
  clock::time_point next_maintenance_;
};

}  // namespace muster::keeper

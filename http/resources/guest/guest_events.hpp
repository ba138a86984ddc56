#pragma once
#include "actors/link/websocket/websocket.hpp"
#include "schemas/expanded.hpp"
#include "storage/threads/shared_map.hpp"

/// The event stream of the guest API.
namespace muster::http {

/// Tells programs in containers about changed `user.*` keys and devices. Thread-safe.
class guest_events {
public:
  struct listener {
    row_key instance_key;
    expanded seen;
    bool wants_config = true;
    bool wants_devices = true;
    std::shared_ptr<websocket> socket{};
    log_index seen_at{};
  };

  /// Closes the listener's socket if its instance already has 16 listeners.
  void add(const listener& added);

  /// Sends what has changed since the last call, and returns the time until the next call.
  std::chrono::milliseconds reconcile(const state_view& s);

private:
  storage::shared_map<object_id, std::vector<listener>> listeners_;  ///< by instance
};

}  // namespace muster::http

#pragma once
#include "schemas/state_view.hpp"

namespace muster::notifications {

/// The notifications of the event history that a target has not received yet.
struct backlog {
  std::uint64_t count = 0;
  std::optional<std::uint64_t> oldest_ms;  ///< when the oldest notification was made
  std::string last_error;
};
/// Reads only the cluster state, so every member gets the same result.
backlog backlog_of(const state_view& s, const delivery_cursor& cursor);

/// Returns whether the event opens or resolves a problem.
bool is_notification(const event& e);
/// Returns the next events after this number that the history still has.
std::vector<event> history_after(const state_view& s, std::uint64_t number, std::size_t most);
/// Returns the event for a key of `delivery_cursor::undelivered`, if the history still has it.
std::optional<event> undelivered_event(const state_view& s, const std::string& key);

}  // namespace muster::notifications

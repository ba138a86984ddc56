#include "actors/notifications/backlog.hpp"

#include "actors/events/listener_core.hpp"
#include "actors/state/commands/notifications.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/problems/warning_types.hpp"

namespace muster::notifications {

bool is_notification(const event& e) {
  return e.action == state::problem_opened || e.action == state::problem_resolved;
}

std::vector<event> history_after(const state_view& s, std::uint64_t number, std::size_t most) {
  return events::events_after(s, number, most, {.all_projects = true, .accepts_gaps = true})
      .value_or(std::vector<event>{});
}

std::optional<event> undelivered_event(const state_view& s, const std::string& key) {
  const auto number = units::number(key).value_or(0);
  const auto found = number == 0 ? std::vector<event>{} : history_after(s, number - 1, 1);
  if (found.empty() || found.front().number != number) return std::nullopt;
  return found.front();
}

backlog backlog_of(const state_view& s, const delivery_cursor& cursor) {
  constexpr std::size_t events_per_read = 2000;
  backlog all;
  const auto add = [&](const event& e) {
    ++all.count;
    all.oldest_ms = std::min(all.oldest_ms.value_or(e.head.created_ms), e.head.created_ms);
  };
  for (const auto& [number, done] : cursor.undelivered)
    if (const auto e = undelivered_event(s, number)) add(*e);
  for (auto part = history_after(s, cursor.event_number, events_per_read); !part.empty();
       part = history_after(s, part.back().number, events_per_read))
    for (const auto& e : part)
      if (is_notification(e)) add(e);
  if (all.count == 0) return all;
  all.last_error = cursor.last_error;
  // Before the cluster has `feature::problem_records`, only the warning has the error.
  for (const auto& w : s.referring<warning>(by_subject(key_of(cursor))))
    if (all.last_error.empty() && w.type == warning_type::target_failing &&
        w.status != warning_status::resolved)
      all.last_error = w.message;
  return all;
}

}  // namespace muster::notifications

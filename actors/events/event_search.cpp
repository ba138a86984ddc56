#include "actors/events/event_search.hpp"

#include "actors/state/cluster/kept_events.hpp"

#include <map>

namespace muster::events {

event_page search_events(const state_view& s, std::uint64_t before, std::size_t limit,
                         const std::function<bool(const event&)>& is_wanted) {
  constexpr std::size_t examined_max = 20'000;
  const auto kept = state::kept_in(s);
  event_page page{{}, std::min(before, kept.last + 1)};
  for (std::size_t examined = 0; page.next > kept.first; ++examined) {
    if (page.events.size() == limit || examined == examined_max) return page;
    if (auto e = state::find_event(s, --page.next); e && is_wanted(*e))
      page.events.push_back(*std::move(e));
  }
  // Older events are reserved in the projects' shares, which can only be read forwards.
  std::map<std::uint64_t, event, std::greater<>> reserved;
  bool has_more = false;
  for (const auto& share : s.all<event_share>())
    s.each(table::event, project_id{share.head.id.value}, [&](const object& row) {
      const auto& e = std::get<event>(row);
      if (e.number >= page.next) return false;
      if (is_wanted(e)) reserved.emplace(e.number, e);
      if (page.events.size() + reserved.size() > limit) {
        reserved.erase(std::prev(reserved.end()));
        has_more = true;
      }
      return true;
    });
  for (auto& [number, e] : reserved) page.events.push_back(std::move(e));
  page.next = has_more ? page.events.back().number : 0;
  return page;
}

}  // namespace muster::events

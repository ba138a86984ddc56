#pragma once
#include "schemas/state_view.hpp"

namespace muster::events {

struct event_page {
  std::vector<event> events;  ///< the newest first
  std::uint64_t next =
      0;  ///< the value of `before` that continues the search; 0 at the end of the history
};

/// Searches the kept events whose numbers are below `before`, backwards. The work of one call is
/// limited, so a page can be short or empty before the end of the history.
event_page search_events(const state_view& s, std::uint64_t before, std::size_t limit,
                         const std::function<bool(const event&)>& is_wanted);

}  // namespace muster::events

#pragma once
#include "actors/state/transaction.hpp"

/// Which lifecycle events are kept, and for how long. From the second format on they are rows by
/// number, as many as cluster.events_kept and cluster.events_expiry leave; in the first, a ring of
/// the last `log_rules::event_ring`.
namespace muster::state {

struct kept_events {
  std::uint64_t first = 1;  ///< number; above `last` if there are none
  std::uint64_t last = 0;
};
kept_events kept_in(const state_view& s);
std::optional<event> find_event(const state_view& s, std::uint64_t number);
object_id place_of_event(const counters& n, std::uint64_t number);
/// What it counts for.
std::uint64_t bytes_of(const event& e);

/// The values of cluster.events_kept and cluster.events_expiry.
struct event_retention {
  std::uint64_t bytes = 0;
  std::optional<std::uint64_t> age_ms;

  [[nodiscard]] bool has_expired(const event_summary& e, std::uint64_t now_ms) const {
    return age_ms && e.created_ms + *age_ms < now_ms;
  }
};
event_retention event_retention_in(const state_view& s);

/// Number of the first one that stays, if at most `most` are dropped.
std::uint64_t first_to_stay(const transaction& s, std::uint64_t now_ms, std::uint64_t most);

}  // namespace muster::state

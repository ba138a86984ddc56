#include "actors/state/cluster/event_cache.hpp"

#include "actors/state/cluster/kept_events.hpp"

namespace muster::state {

event_summary summary_of(const event& e) {
  return {e.number, e.share, bytes_of(e), e.behind_bytes, e.head.created_ms};
}

std::optional<event_summary> event_cache::find(object_id id) const {
  return contains(id) ? std::optional(summaries_[id.value - first_id_]) : std::nullopt;
}

void event_cache::record_write(const event& stored) {
  const auto id = stored.head.id;
  if (summaries_.empty()) first_id_ = id.value;
  if (contains(id))
    summaries_[id.value - first_id_] = summary_of(stored);
  else if (id.value == first_id_ + summaries_.size() && summaries_.size() < capacity_)
    summaries_.push_back(summary_of(stored));
}

void event_cache::record_removal(object_id id) {
  if (!contains(id)) return;
  for (; first_id_ <= id.value; ++first_id_) summaries_.pop_front();
}

}  // namespace muster::state

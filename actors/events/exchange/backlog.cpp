#include "actors/events/exchange/backlog.hpp"

namespace muster::events {

void backlog::append(entry added) {
  bytes_ += size_of(added.event);
  if (added.event.size_bytes() > large_event_bytes) large_.push_back(end_index());
  entries_.push_back(std::move(added));
  while (bytes_ > bytes_max) {
    if (large_.empty()) {
      drop_oldest();
      continue;
    }
    auto& event = entries_[large_.front() - first_index_].event;
    bytes_ -= event.size_bytes();
    event = {};
    large_.pop_front();
  }
}

void backlog::expire(time_point now) {
  while (!entries_.empty() && now - entries_.front().created > age_max) drop_oldest();
}

void backlog::drop_oldest() {
  if (!large_.empty() && large_.front() == first_index_) large_.pop_front();
  bytes_ -= size_of(entries_.front().event);
  entries_.pop_front();
  ++first_index_;
}

}  // namespace muster::events

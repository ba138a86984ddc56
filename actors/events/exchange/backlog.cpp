#include "actors/events/exchange/backlog.hpp"

#include <algorithm>

namespace muster::events {

void backlog::append(entry added, std::uint64_t first_unsent) {
  auto& similar = classes_[class_of(added.event)];
  similar.indexes.push_back(end_index());
  similar.bytes += size_of(added.event);
  bytes_ += size_of(added.event);
  entries_.push_back(std::move(added));
  const auto dispensability = [&](const auto& one) {
    return std::pair(one.second.indexes.front() < first_unsent, one.second.bytes);
  };
  while (bytes_ > bytes_max)
    drop_oldest_of(std::ranges::max_element(classes_, {}, dispensability)->first);
}

void backlog::expire(time_point now) {
  while (!entries_.empty() && now - entries_.front().created > age_max)
    drop_oldest_of(class_of(entries_.front().event));
}

/// The entry stays without its event until it is the oldest, so that the indexes stay contiguous.
void backlog::drop_oldest_of(std::size_t which) {
  auto& similar = classes_.at(which);
  auto& event = entries_[similar.indexes.front() - first_index_].event;
  similar.bytes -= size_of(event);
  bytes_ -= event.size_bytes();
  event = {};
  similar.indexes.pop_front();
  if (similar.indexes.empty()) classes_.erase(which);
  for (; !entries_.empty() && entries_.front().event.size_bytes() == 0; ++first_index_) {
    bytes_ -= size_of(entries_.front().event);
    entries_.pop_front();
  }
}

}  // namespace muster::events

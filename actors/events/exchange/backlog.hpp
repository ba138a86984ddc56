#pragma once
#include "schemas/codec/codec.hpp"

#include <chrono>
#include <deque>

namespace muster::events {

using time_point = std::chrono::steady_clock::time_point;

/// The recent events of this member and of the members that it has subscribed to, in the order of
/// their arrival. A subscriber that has changed its source gets the events that it missed from
/// here.
class backlog {
public:
  /// Longer than a member needs to give up two silent hubs, one after the other.
  static constexpr std::chrono::seconds age_max{60};
  static constexpr std::size_t bytes_max = 8u << 20;
  /// Events above this size are dropped first, so that they cannot displace ordinary events.
  static constexpr std::size_t large_event_bytes = 16u << 10;

  struct entry {
    codec::event_position position;
    time_point created;
    blob event;  ///< empty: dropped to make room
  };

  /// Returns what an event counts against the limits of memory and of a subscriber's window.
  static std::size_t size_of(const blob& event) { return event.size_bytes() + 128; }

  void append(entry added);
  void expire(time_point now);
  /// Entries have ascending indexes from `first_index` to just before `end_index`.
  [[nodiscard]] std::uint64_t first_index() const { return first_index_; }
  [[nodiscard]] std::uint64_t end_index() const { return first_index_ + entries_.size(); }
  [[nodiscard]] const entry& at(std::uint64_t index) const {
    return entries_[index - first_index_];
  }

private:
  void drop_oldest();

  std::deque<entry> entries_;
  std::deque<std::uint64_t> large_;  ///< the indexes of the large events
  std::uint64_t first_index_ = 0;
  std::size_t bytes_ = 0;
};

}  // namespace muster::events

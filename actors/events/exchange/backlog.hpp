#pragma once
#include "schemas/codec/codec.hpp"

#include <bit>
#include <chrono>
#include <deque>
#include <map>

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

  struct entry {
    codec::event_position position;
    time_point created;
    blob event;  ///< empty: dropped to make room
  };

  /// Returns what an event counts against the limits of memory and of a subscriber's window.
  static std::size_t size_of(const blob& event) { return event.size_bytes() + 128; }

  /// Makes room by dropping the oldest events of the size that takes the most memory, so that a
  /// flood of one kind of event displaces no other kind.
  /// @param first_unsent events from this index on are dropped only if no earlier event is left
  void append(entry added, std::uint64_t first_unsent);
  void expire(time_point now);
  /// Entries have ascending indexes from `first_index` to just before `end_index`.
  [[nodiscard]] std::uint64_t first_index() const { return first_index_; }
  [[nodiscard]] std::uint64_t end_index() const { return first_index_ + entries_.size(); }
  [[nodiscard]] const entry& at(std::uint64_t index) const {
    return entries_[index - first_index_];
  }

private:
  /// The events whose sizes have the same number of binary digits.
  struct size_class {
    std::deque<std::uint64_t> indexes;
    std::size_t bytes = 0;
  };
  static std::size_t class_of(const blob& event) { return std::bit_width(size_of(event)); }
  void drop_oldest_of(std::size_t which);

  std::deque<entry> entries_;
  std::map<std::size_t, size_class> classes_;  ///< none is empty
  std::uint64_t first_index_ = 0;
  std::size_t bytes_ = 0;
};

}  // namespace muster::events

#pragma once
#include "schemas/records.hpp"

#include <deque>
#include <optional>

namespace muster::state {

/// The values that decide when an event is dropped.
struct event_summary {
  std::uint64_t number = 0;
  project_id share;
  std::uint64_t bytes = 0;
  std::uint64_t behind_bytes = 0;
  std::uint64_t created_ms = 0;
  bool operator==(const event_summary&) const = default;
};
event_summary summary_of(const event& e);

/// Holds the summaries of a range of consecutive rows of the common event history. Once the history
/// is full, each write drops an old event, which would otherwise have to be read from disk. The
/// cache must see every write and every removal of such a row. Not thread-safe.
class event_cache {
public:
  event_cache() = default;
  explicit event_cache(std::size_t capacity) : capacity_(capacity) {}

  /// Returns nothing if the row is not cached; the row may still exist.
  [[nodiscard]] std::optional<event_summary> find(object_id id) const;
  void record_write(const event& stored);
  void record_removal(object_id id);
  void clear() { summaries_.clear(); }

private:
  [[nodiscard]] bool contains(object_id id) const {
    return id.value >= first_id_ && id.value - first_id_ < summaries_.size();
  }

  std::size_t capacity_ = 100'000;  ///< more than the default history holds
  std::uint64_t first_id_ = 0;
  std::deque<event_summary> summaries_;
};

}  // namespace muster::state

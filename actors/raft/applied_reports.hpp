#pragma once
#include "schemas/raft_types.hpp"
#include "storage/threads/channel.hpp"

#include <atomic>
#include <utility>
#include <vector>

namespace muster::raft {

/// What one group of entries did.
struct applied_report {
  log_index index;
  std::vector<std::uint64_t> digests;  ///< of the chain after each entry of the group
  std::vector<std::uint64_t> settled;
  bool members_changed = false;
};

/// From the applier to the raft actor, which looks here at each of its turns: it is woken only for
/// what somebody waits for. Thread-safe.
class applied_reports {
public:
  /// True: the raft actor must be woken.
  bool put(applied_report one) {
    const bool members_changed = one.members_changed;
    waiting_.push(std::move(one));
    // `take` sets `is_awaited_` before it empties the queue. Reading the flag after the push
    // therefore loses no wake-up.
    return members_changed || is_awaited_;
  }
  /// @param is_awaited whether the next one is
  std::vector<applied_report> take(bool is_awaited) {
    is_awaited_ = is_awaited;
    return waiting_.take();
  }

private:
  storage::channel<applied_report> waiting_;
  std::atomic<bool> is_awaited_ = false;
};

}  // namespace muster::raft

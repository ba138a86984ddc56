#pragma once
#include "actors/instances/orders.hpp"

#include <deque>
#include <map>
#include <thread>

namespace muster::instances {

/// Limits how many instances a member starts at once after a boot or a failover. With hundreds of
/// starts at once, each would end late, and the daemon would hardly get a processor.
class start_slots {
public:
  void add(order_ptr start) { waiting_.push_back(std::move(start)); }
  void release(object_id id) { begun_ms_.erase(id); }
  /// Returns a start that may begin now, or null. A start that takes over two seconds frees its
  /// slot.
  order_ptr next(std::uint64_t now_ms) {
    constexpr std::uint64_t slow_after_ms = 2000;
    std::erase_if(begun_ms_, [&](const auto& one) { return now_ms >= one.second + slow_after_ms; });
    if (waiting_.empty() || begun_ms_.size() >= limit_) return nullptr;
    auto start = std::move(waiting_.front());
    waiting_.pop_front();
    begun_ms_[start->key.id] = now_ms;
    return start;
  }

private:
  std::size_t limit_ = std::max(16U, 4 * std::thread::hardware_concurrency());
  std::deque<order_ptr> waiting_;
  std::map<object_id, std::uint64_t> begun_ms_;
};

}  // namespace muster::instances

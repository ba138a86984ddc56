#include "actors/instances/boot_order.hpp"

#include <algorithm>

namespace muster::instances {

boot_order::boot_order(std::vector<boot_wish> all) : all_(std::move(all)) {
  std::stable_sort(all_.begin(), all_.end(),
                   [](const auto& a, const auto& b) { return a.priority > b.priority; });
}

std::size_t boot_order::end_of_group() const {
  auto end = first_ + 1;
  while (end < all_.size() && all_[end].priority == all_[first_].priority &&
         all_[end - 1].delay_ms == 0)
    ++end;
  return end;
}

std::set<object_id> boot_order::held_back(std::uint64_t now_ms,
                                          const std::function<bool(object_id)>& is_settled) {
  auto from = first_;
  while (first_ < all_.size() && now_ms >= not_before_ms_) {
    from = end_of_group();
    std::vector<object_id> unsettled;
    for (auto i = first_; i < from; ++i)
      if (!is_settled(all_[i].id)) unsettled.push_back(all_[i].id);
    if (std::exchange(awaited_, unsettled.size()) != unsettled.size()) progress_ms_ = now_ms;
    if (!unsettled.empty() && now_ms < progress_ms_ + stall_ms_max) return ids_from(from);
    if (from < all_.size()) overdue_.insert(overdue_.end(), unsettled.begin(), unsettled.end());
    awaited_ = 0;
    not_before_ms_ = now_ms + all_[from - 1].delay_ms;
    first_ = from;
  }
  return ids_from(from);
}

std::set<object_id> boot_order::ids_from(std::size_t first) const {
  std::set<object_id> all;
  for (auto i = first; i < all_.size(); ++i) all.insert(all_[i].id);
  return all;
}

}  // namespace muster::instances

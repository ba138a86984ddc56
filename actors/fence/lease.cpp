#include "actors/fence/lease.hpp"

#include <algorithm>

namespace muster::fence {

constexpr std::uint64_t threshold_ms_min = 3000;

std::uint64_t lease_ms(std::uint64_t threshold_s) {
  if (threshold_s == 0) return 0;
  const auto threshold = std::max(threshold_s * 1000, threshold_ms_min);
  return (threshold - end_ms - deaf_ms) * 100 / 101;
}

std::uint64_t silence_ms(std::uint64_t lease_ms) {
  return lease_ms + lease_ms / 100 + 1 + end_ms + deaf_ms;
}

std::vector<member_id> silence_watch::lost(std::uint64_t now_ms, bool leads,
                                           const std::vector<heard>& all,
                                           std::uint64_t threshold_ms) {
  if (!leads || looked_ms_ == 0 || now_ms - looked_ms_ > deaf_ms) since_ms_ = now_ms;
  looked_ms_ = now_ms;
  std::vector<member_id> lost;
  for (const auto& m : all)
    if (m.lease_ms != 0 && now_ms >= lost_at_ms(m, threshold_ms)) lost.push_back(m.id);
  return lost;
}

std::uint64_t silence_watch::lost_at_ms(const heard& m, std::uint64_t threshold_ms) const {
  const auto boot_ms = m.grace_ms == 0 ? unheard_ms : std::min(m.grace_ms, unheard_ms);
  const auto least = m.last_ms == 0 ? std::max(threshold_ms, boot_ms) : threshold_ms;
  return std::max({std::max(m.last_ms, since_ms_) + std::max(least, silence_ms(m.lease_ms)),
                   m.extension_end_ms(), m.stop_seen_ms + m.grace_ms});
}

}  // namespace muster::fence

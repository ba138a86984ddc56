#include "actors/workflows/applications/renewal_core.hpp"

#include <algorithm>
#include <map>
#include <tuple>

namespace muster::workflows {

renewal_step next_renewal_step(std::size_t wanted, std::vector<application_replica> all) {
  std::erase_if(all, [](const application_replica& r) { return r.is_away; });
  std::size_t whole = 0;
  std::size_t serving = 0;
  std::size_t current = 0;
  std::size_t proven = 0;
  std::map<member_id, std::size_t> crowds;
  for (const auto& r : all) {
    if (r.is_broken || r.leaves) continue;
    ++whole;
    ++crowds[r.on];
    serving += r.serves ? 1 : 0;
    current += r.is_current ? 1 : 0;
    proven += r.is_current && r.serves ? 1 : 0;
  }
  if (whole < wanted) return {.adds = true};
  std::size_t largest = 0;
  for (const auto& [on, crowd] : crowds) largest = std::max(largest, crowd);
  const auto may_go = [&](const application_replica& r) {
    if (r.leaves || (r.serves && serving > wanted)) return true;
    if (r.serves) return false;
    if (r.is_broken) return serving >= wanted;
    // One whose member is back is waited for: then one of a member with more can go.
    if (r.is_current) return current > wanted && (r.is_overdue || crowds[r.on] == largest);
    return serving >= wanted || proven != 0 || whole > wanted + 1;
  };
  std::erase_if(all, [&](const application_replica& r) { return !may_go(r); });
  const auto need = [&](const application_replica& r) {
    return std::tuple(!r.leaves, r.serves, r.is_current, whole - crowds[r.on],
                      UINT64_MAX - r.id.value);
  };
  const auto least = std::min_element(
      all.begin(), all.end(), [&](const auto& a, const auto& b) { return need(a) < need(b); });
  if (least != all.end()) return {.retires = least->id};
  return {.adds = current < wanted && proven == current};
}

}  // namespace muster::workflows

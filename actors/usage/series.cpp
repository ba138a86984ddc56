#include "actors/usage/series.hpp"

#include <algorithm>
#include <map>
#define XXH_INLINE_ALL
#include <xxhash.h>

namespace muster::usage {

const period* period_named(std::string_view name) {
  for (const auto* known : {&hour, &day, &week})
    if (known->name == name) return known;
  return nullptr;
}

std::uint64_t instance_subject(std::string_view uuid) {
  return XXH64(uuid.data(), uuid.size(), 0) | 1U;
}

std::vector<point> combine(const std::vector<point>& points, std::uint64_t step_s,
                           combination how) {
  struct total {
    point sum;
    std::uint64_t count = 0;
  };
  std::map<std::pair<std::uint64_t, std::uint64_t>, total> totals;
  for (const auto& p : points) {
    const auto start_s = p.time_s - (p.time_s % step_s);
    auto& step =
        totals.try_emplace({start_s, p.subject}, total{{p.subject, start_s}}).first->second;
    for (const auto& [name, field] : measures) step.sum.*field += p.*field;
    ++step.count;
  }
  std::vector<point> combined;
  combined.reserve(totals.size());
  for (auto& [key, step] : totals) {
    if (how == combination::average)
      for (const auto& [name, field] : measures) step.sum.*field /= step.count;
    combined.push_back(step.sum);
  }
  return combined;
}

point rates_between(const counter_reading& before, const counter_reading& after) {
  const auto elapsed_ms = std::max<std::uint64_t>(after.steady_ms - before.steady_ms, 1);
  auto rates = after.totals;
  for (const auto& [name, field] : measures)
    if (field != &point::memory)
      rates.*field =
          (rates.*field - std::min(rates.*field, before.totals.*field)) * 1000 / elapsed_ms;
  return rates;
}

}  // namespace muster::usage

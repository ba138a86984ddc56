#include "storage/instances/sync_history.hpp"

#include <algorithm>
#include <format>
#include <sstream>

namespace muster::instances {

std::string text_of(const sync_history& history) {
  auto text = std::format("instance {}\nsince {}\nrun {}\n", history.of.value,
                          history.since_generation, history.run);
  for (const auto& range : history.ranges)
    text += std::format("range {} {} {}\n", range.first, range.last, range.tree);
  for (const auto on : history.unverified) text += std::format("unverified {}\n", on.value);
  return text;
}

result<sync_history> parse_sync_history(std::string_view text) {
  sync_history history;
  std::istringstream lines{std::string(text)};
  for (std::string line; std::getline(lines, line);) {
    std::istringstream words(line);
    std::string key;
    std::uint64_t number = 0;
    if (!(words >> key >> number)) return fail(errc::corrupt, "a line has no number");
    if (key == "instance") history.of = {number};
    if (key == "since") history.since_generation = number;
    if (key == "run") history.run = number;
    if (key == "unverified") history.unverified.insert({number});
    if (key != "range") continue;
    auto& range = history.ranges.emplace_back(number);
    if (!(words >> range.last)) return fail(errc::corrupt, "a range has no end");
    words >> range.tree;  // empty until the first restore
  }
  if (!history.of) return fail(errc::corrupt, "it names no instance");
  return history;
}

bool includes_sync(const sync_history& history, const file_lineage& files,
                   const reported_replica& replica) {
  if (replica.of.generation > files.generation) return false;
  if (replica.of.generation < history.since_generation || replica.number < first_counted_sync)
    return true;
  return std::ranges::any_of(history.ranges, [&](const sync_range& range) {
    const bool was_replaced = range.tree == replica.of.tree && range.tree != files.tree;
    return was_replaced || (range.first <= replica.number && replica.number <= range.last);
  });
}

void begin_sync_range(sync_history& history, const std::string& tree, std::uint64_t above,
                      std::uint64_t random) {
  constexpr std::uint64_t gap_min = std::uint64_t{1} << 32;
  constexpr std::uint64_t gap_spread = std::uint64_t{1} << 40;
  constexpr std::size_t ranges_max = 256;
  auto& ranges = history.ranges;
  auto highest = std::max(above, first_counted_sync);
  if (!ranges.empty()) highest = std::max({highest, ranges.back().first, ranges.back().last});
  if (!ranges.empty() && ranges.back().last < ranges.back().first && ranges.back().tree == tree)
    ranges.pop_back();
  if (ranges.size() >= ranges_max) {  // merge the two oldest ranges
    ranges[1].first = ranges[0].first;
    ranges.erase(ranges.begin());
  }
  const auto first = highest + gap_min + random % gap_spread;
  ranges.push_back({first, first - 1, tree});
}

}  // namespace muster::instances

#pragma once
#include <algorithm>
#include <set>
#include <string>
#include <vector>

namespace muster::workflows {

/// Returns the names of the snapshots that a refresh with `refresh_exclude_older` leaves out: those
/// that the target lacks, and that precede the newest snapshot which both sides have.
/// @param source in order of creation
template <class Source, class Target>
std::set<std::string> older_missing_snapshots(const std::vector<Source>& source,
                                              const std::vector<Target>& target) {
  std::set<std::string> older;
  std::set<std::string> missing;
  for (const auto& one : source) {
    const auto same = std::ranges::find(target, one.name, &Target::name);
    if (same == target.end())
      missing.insert(one.name);
    else if (same->head.created_ms / 1000 == one.head.created_ms / 1000)
      older.merge(missing);  // migrations carry whole seconds
  }
  return older;
}

}  // namespace muster::workflows

#include "actors/host/volume_drivers/zfs/family.hpp"

#include <algorithm>
#include <array>
#include <sstream>

namespace muster::zfs {

namespace {

std::vector<const entry*> snapshots_of(const listing& all, const std::string& dataset) {
  std::vector<const entry*> found;
  const auto prefix = dataset + "@";
  for (const auto& one : all)
    if (one.name.starts_with(prefix)) found.push_back(&one);
  return found;
}

bool is_own_snapshot(const entry& one) {
  return one.has_prefix(checkpoint_prefix) || one.has_prefix(origin_prefix);
}

/// The family's own dataset is created as released, and is destroyed after its last child.
bool may_destroy(const listing& all, const entry& dataset) {
  return dataset.is_released && !dataset.is_partial &&
         std::ranges::none_of(all, [prefix = dataset.name + "/"](const entry& other) {
           return other.name.starts_with(prefix);
         });
}

/// A clone keeps all data of its origin alive. Promoting the clone hands the snapshots over to it,
/// after which the released dataset can be destroyed.
std::vector<std::string> step_for_released(const listing& all, const entry& dataset) {
  const auto snapshots = snapshots_of(all, dataset.name);
  if (snapshots.empty()) return {"zfs", "destroy", dataset.name};
  const auto& newest = *snapshots.back();
  if (!is_own_snapshot(newest)) return {};
  for (const auto& clone : all)
    if (clone.origin == newest.name && !clone.is_partial &&
        (!clone.is_released || !snapshots_of(all, clone.name).empty()))
      return {"zfs", "promote", clone.name};
  return {};
}

}  // namespace

result<listing> parse_listing(const std::string& text) {
  listing all;
  std::istringstream lines(text);
  for (std::string line; std::getline(lines, line);) {
    std::array<std::string, 6> fields;
    std::istringstream columns(line);
    for (auto& field : fields) std::getline(columns, field, '\t');
    if (!columns) return fail(errc::corrupt, "zfs list printed an unexpected line: " + line);
    const auto& [name, guid, origin, holds, token, released] = fields;
    all.push_back({name, guid, origin == "-" ? "" : origin, holds != "0" && holds != "-",
                   token != "-", released != "-" && name.ends_with("/" + released)});
  }
  return all;
}

std::vector<std::string> history_of(const listing& all, const std::string& snapshot) {
  std::vector<std::string> guids;
  for (auto newest = snapshot; !newest.empty();) {
    const auto dataset = std::ranges::find(all, newest.substr(0, newest.find('@')), &entry::name);
    if (dataset == all.end()) break;
    const auto snapshots = snapshots_of(all, dataset->name);
    for (auto at = std::find_if(snapshots.rbegin(), snapshots.rend(),
                                [&](const entry* one) { return one->name == newest; });
         at != snapshots.rend(); ++at)
      if (is_own_snapshot(**at)) guids.push_back((*at)->guid);
    newest = dataset->origin;
  }
  return guids;
}

std::vector<std::vector<std::string>> cleanup_steps(const listing& all) {
  std::vector<std::vector<std::string>> steps;
  for (const auto& one : all) {
    if (one.has_prefix(origin_prefix) && !one.is_held &&
        std::ranges::count(all, one.name, &entry::origin) == 0)
      steps.push_back({"zfs", "destroy", one.name});
    if (may_destroy(all, one))
      if (auto step = step_for_released(all, one); !step.empty()) steps.push_back(std::move(step));
  }
  return steps;
}

std::string blocking_snapshot(const listing& all) {
  for (const auto& one : all)
    if (may_destroy(all, one))
      if (const auto snapshots = snapshots_of(all, one.name);
          !snapshots.empty() && !is_own_snapshot(*snapshots.back()))
        return snapshots.back()->name;
  return {};
}

}  // namespace muster::zfs

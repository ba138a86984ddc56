#include "storage/instances/stream_plan.hpp"

#include <algorithm>
#include <set>

namespace muster::instances {

namespace {

/// Returns the states that the replica member needs, each with the name of its part.
string_map needed_states(const std::vector<missing_part>& missing) {
  string_map names;
  string_map successors;
  for (const auto& part : missing) {
    names[part.history.front()] = part.name;
    for (std::size_t n = 1; n < part.history.size(); ++n) {
      const auto& state = part.history[n];
      if (successors.try_emplace(state, part.history[n - 1]).first->second != part.history[n - 1])
        names.try_emplace(state, "base-" + state);
    }
  }
  return names;
}

}  // namespace

std::vector<planned_stream> plan_streams(const std::vector<missing_part>& missing,
                                         const string_map& remote) {
  auto names = needed_states(missing);
  std::set<std::string> present;
  string_map tokens;
  for (const auto& [reported, value] : remote) {
    const auto space = value.find(' ');
    const auto state = value.substr(0, space);
    if (space == std::string::npos) {
      present.insert(state);
    } else {
      tokens[state] = value.substr(space + 1);
      names[state] = part_name_of(reported);
    }
  }
  std::vector<planned_stream> streams;
  for (const auto& part : missing) {
    auto at = std::ranges::find_if(part.history,
                                   [&](const auto& state) { return present.contains(state); });
    auto base = at == part.history.end() ? std::string{} : *at;
    while (at != part.history.begin()) {
      const auto& state = *--at;
      if (!names.contains(state)) continue;
      streams.push_back({names[state], part.family, state, base, tokens[state]});
      present.insert(base = state);
    }
  }
  return streams;
}

}  // namespace muster::instances

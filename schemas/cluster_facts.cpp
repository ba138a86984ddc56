#include "schemas/cluster_facts.hpp"

#include "schemas/basic/limits.hpp"
#include "schemas/features.hpp"

#include <algorithm>

namespace muster {

const member_facts* cluster_facts::find(member_id id) const {
  const auto at = std::lower_bound(members.begin(), members.end(), id,
                                   [](const member_facts& m, member_id i) { return m.id < i; });
  return at != members.end() && at->id == id ? &*at : nullptr;
}

bool cluster_facts::is_large() const {
  return members.size() > limits::small_cluster_max && supports(level, feature::large_clusters);
}

std::vector<member_id> cluster_facts::event_hubs() const {
  std::vector<member_id> hubs;
  for (const auto& m : members)
    if (m.is_event_hub) hubs.push_back(m.id);
  if (hubs.size() < 2 || !supports(level, feature::event_hubs)) hubs.clear();
  return hubs;
}

}  // namespace muster

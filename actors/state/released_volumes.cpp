#include "actors/state/released_volumes.hpp"

#include "schemas/attached_volumes.hpp"
#include "schemas/features.hpp"

namespace muster::state {

std::vector<std::string> release_volumes(
    const state_view& s, instance& i, const std::function<bool(const volume&)>& stays_dependent) {
  std::vector<std::string> released;
  for (const auto& [device, v] : dependent_volumes_of(s, i)) {
    if (stays_dependent(v.row)) continue;
    i.devices.at(device).erase(dependent_key);
    released.push_back(v.row.name);
  }
  return released;
}

bool depends_on(const state_view& s, const volume& v, object_id instance_id) {
  const auto owner = instance_owning(s, v);
  return owner && owner->head.id == instance_id;
}

void keep_volumes_released(const state_view& s, instance& restored) {
  if (!supports(s, feature::released_volumes)) return;
  release_volumes(s, restored, [&](const volume& v) { return depends_on(s, v, restored.head.id); });
}

}  // namespace muster::state

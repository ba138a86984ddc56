#include "actors/state/commands/first_use.hpp"

#include "schemas/attached_volumes.hpp"
#include "schemas/features.hpp"
#include "schemas/projects.hpp"

#include <algorithm>

namespace muster::state {

void record_first_use(transaction& tx, instance& running) {
  if (!supports(tx.level(), feature::first_use)) return;
  running.config.erase(adopted_unused_key);
  for (auto& attached : volumes_of(tx, running))
    if (attached.row.config.erase(adopted_unused_key) != 0) tx.put(attached.row);
}

void record_first_use(transaction& tx, const profile& changed) {
  if (!supports(tx.level(), feature::first_use)) return;
  const auto attaches = [](const auto& device) { return device.second.contains("source"); };
  if (std::ranges::none_of(changed.devices, attaches)) return;
  for (const auto id : users_of(tx, changed.head.project, "profiles"))
    for (auto& user : tx.referring<instance>(target{table::profile, changed.name}, id))
      if (user.wanted != power::stopped) record_first_use(tx, user);
}

}  // namespace muster::state

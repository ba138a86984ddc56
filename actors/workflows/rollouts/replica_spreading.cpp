#include "actors/workflows/rollouts/replica_spreading.hpp"

#include "actors/workflows/instances/creation.hpp"
#include "actors/workflows/instances/moves.hpp"
#include "actors/workflows/revisions/exclusive_resources.hpp"
#include "actors/workflows/rollouts/replica_steps.hpp"
#include "schemas/applications.hpp"

#include <algorithm>

namespace muster::workflows {

namespace {

std::vector<instance> crowded_replicas(std::vector<instance> all, member_id returned) {
  const auto crowding = [&](const instance& i) {
    return std::ranges::count(all, i.owner, &instance::owner);
  };
  std::vector<instance> chosen;
  while (!all.empty()) {
    const auto most = std::ranges::max_element(all, {}, crowding);
    if (crowding(*most) < std::ranges::count(all, returned, &instance::owner) + 2) break;
    chosen.push_back(*most);
    most->owner = returned;
  }
  return chosen;
}

}  // namespace

status spread_replicas_again(const context& ctx) {
  const auto s = ctx.server().local_view();
  const auto by = internal_caller("maintenance");
  for (const auto& application : s->all<profile>()) {
    if (!settings_of(application)) continue;
    for (const auto& i : crowded_replicas(replicas_of(*s, application), ctx.server().self())) {
      if (exclusive_resources_of(*s, application, i).has_any() || !check_protection(*s, i))
        continue;
      MUSTER_TRY(edit_config(ctx, by, key_of(i), {{replica_displaced_key, "true"}}));
      const auto replaced = await_replacement(ctx, i);
      if (replaced) continue;
      ctx.log("warning", "Failed to spread the application " + application.name +
                             " again: " + replaced.error().detail);
      MUSTER_TRY(edit_config(ctx, by, key_of(i), {{replica_displaced_key, ""}}));
      break;
    }
  }
  return ok();
}

}  // namespace muster::workflows

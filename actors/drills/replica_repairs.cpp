#include "actors/drills/replica_repairs.hpp"

#include "actors/drills/drills.hpp"
#include "actors/replicas/outgoing_syncs.hpp"
#include "schemas/basic/quotes.hpp"
#include "schemas/drill_keys.hpp"
#include "schemas/replica_damage.hpp"

#include <algorithm>

namespace muster::drills {

namespace {

constexpr auto pause_after_failed_sync = std::chrono::minutes(10);
/// A replica that is damaged again right after its repair is probably on a faulty disk.
constexpr auto pause_after_repair = std::chrono::hours(6);

}  // namespace

void replica_repairs::repair_due(const workflows::context& ctx) {
  const auto s = ctx.server().local_view();
  auto before = std::exchange(attempts_, {});
  for (const auto& r : s->all<drill_result>()) {
    if (!has_found_damage(r)) continue;
    for (const auto& i :
         s->referring<instance>(by_id(table::instance, object_id{r.head.project.value}))) {
      if (i.owner != ctx.server().self() || !std::ranges::contains(i.holders, r.on)) continue;
      auto& last = attempts_[i.head.id] = before[i.head.id];
      if (!ctx.online().contains(r.on) ||
          (last.result == r.head.modified && std::chrono::steady_clock::now() < last.next))
        continue;
      const auto subject = "the damaged replica of instance " + in_quotes(i.name);
      if (const auto synced = replicas::sync_now(ctx, key_of(i), r.on, true); !synced) {
        ctx.log("warning", "Failed to repair " + subject + ": " + synced.error().detail);
        last = {r.head.modified, std::chrono::steady_clock::now() + pause_after_failed_sync};
        continue;
      }
      ctx.log("info", "A full sync has repaired " + subject);
      const auto again =
          drill(ctx, rpc::internal_caller("drill"), key_of(i), {}, "", [] { return false; });
      if (!again) ctx.log("warning", "Failed to drill " + subject + ": " + again.error().detail);
      last = {again ? again->head.modified : r.head.modified,
              std::chrono::steady_clock::now() + pause_after_repair};
    }
  }
}

}  // namespace muster::drills

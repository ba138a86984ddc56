#include "actors/maintenance/last_syncs.hpp"

#include "actors/replicas/outgoing_syncs.hpp"
#include "actors/rpc/parallel.hpp"
#include "actors/state/healing_conditions.hpp"
#include "actors/workflows/members/maintenance.hpp"

#include <algorithm>

namespace muster::maintenance {

bool await_pending_starts(const workflows::context& ctx) {
  auto by = rpc::internal_caller("shutdown");
  by.until = rpc::clock::now() + std::chrono::seconds(30);
  const auto s = ctx.server().local_view();
  const auto has_no_pending_start = [&](const instance& i) {
    if (i.wanted == power::stopped || (i.holders.empty() && !fence::wants_healing(*s, i)) ||
        ctx.drivers().processes->has_processes(i.head.id))
      return true;
    // The orders of an instance run in sequence, so this order ends after any start.
    const auto ended =
        ctx.order(by, key_of(i), instances::orders::run_frozen{[] { return ok(); }, {}, false});
    return ended || ended.error().code != errc::unknown_outcome;
  };
  return std::ranges::all_of(s->referring<instance>(by_id(table::member, ctx.server().self())),
                             has_no_pending_start);
}

std::set<object_id> sync_stopped_instances(const workflows::context& ctx,
                                           const std::vector<instance>& all) {
  constexpr std::size_t syncs_at_once = 8;
  const auto deadline = rpc::clock::now() + std::chrono::minutes(1);
  std::vector<status> results(all.size(), ok());
  rpc::run_in_parallel("last sync", all.size(), syncs_at_once, [&] {
    return [&](std::size_t n) {
      const auto& i = all[n];
      if (i.holders.empty()) return;
      results[n] = rpc::clock::now() < deadline ? workflows::check_pools_answer(ctx, i)
                                                : fail(errc::timed_out, "the time is up");
      if (results[n])
        results[n] = replicas::sync_now(ctx, key_of(i), std::nullopt, false, deadline);
    };
  });
  std::set<object_id> unsynced;
  for (std::size_t n = 0; n < all.size(); ++n) {
    if (results[n]) continue;
    unsynced.insert(all[n].head.id);
    ctx.log("warning",
            "The replicas of instance " + all[n].name +
                " lack its last writes before the shutdown: " + results[n].error().detail);
  }
  return unsynced;
}

}  // namespace muster::maintenance

#include "actors/workflows/failover/replica_report.hpp"

#include "actors/replicas/outgoing_syncs.hpp"
#include "actors/replicas/replica_tracker.hpp"
#include "actors/scheduler/architecture_rules.hpp"
#include "schemas/intent.hpp"
#include "schemas/projects.hpp"
#include "schemas/replica_policy.hpp"
#include "schemas/witnesses.hpp"

#include <algorithm>

namespace muster::workflows {

namespace {

std::uint64_t ms_since(clock::time_point t) {
  return static_cast<std::uint64_t>(
      std::chrono::duration_cast<std::chrono::milliseconds>(clock::now() - t).count());
}

std::string why_no_replica_member(const state_view& s, const instance& i) {
  if (hosting_members(s).size() > 1 && !scheduler::has_other_suitable_member(s, i))
    return "no other member can run its architecture, " + i.architecture;
  return "no other member can store the replica now";
}

}  // namespace

std::vector<replica_report_entry> local_replica_report(const context& ctx) {
  std::vector<replica_report_entry> all;
  const auto s = ctx.server().local_view();
  for (const auto& i : s->referring<instance>(by_id(table::member, ctx.server().self()))) {
    const auto policy = replica_policy_of(*s, i);
    if ((policy.count == 0 && i.holders.empty()) || awaits_promotion(i)) continue;
    replica_report_entry one{
        key_of(i),
        i.name,
        project_name(*s, i.head.project),
        "",
        {},
        static_cast<std::uint64_t>(replicas::effective_interval(ctx, *s, i).count())};
    const auto standings = ctx.replicas().find(i.head.id);
    const auto why_not = ctx.replicas().sync_obstacle(i.head.id);
    for (const auto id : i.holders) {
      auto shown = one;
      shown.replica_member = s->row<member>({}, {id.value}).value_or(member{}).name;
      shown.why = why_not;
      if (const auto at = standings.find(id); at != standings.end()) {
        // Report an age only if the instance's record lists the replica as complete (`seeded`). A
        // failover would use no other replica, because such a replica has outdated files, or dates
        // from an earlier period in which this member owned the instance.
        const bool counts = std::find(i.seeded.begin(), i.seeded.end(), id) != i.seeded.end();
        if (counts && at->second.as_of) shown.age_ms = ms_since(*at->second.as_of);
        if (shown.why.empty()) shown.why = at->second.failed;
        shown.bytes = at->second.bytes;
        shown.took_ms = static_cast<std::uint64_t>(at->second.took.count());
      }
      all.push_back(std::move(shown));
    }
    if (i.holders.size() >= policy.count) continue;
    one.why = policy.obstacle.empty() ? why_no_replica_member(*s, i) : policy.obstacle;
    all.push_back(std::move(one));
  }
  return all;
}

}  // namespace muster::workflows

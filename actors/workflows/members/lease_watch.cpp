#include "actors/workflows/members/lease_watch.hpp"

#include "actors/state/healing_conditions.hpp"
#include "actors/state/planned_stops.hpp"
#include "actors/workflows/failover/gathering.hpp"
#include "schemas/basic/wall_clock.hpp"
#include "schemas/intent.hpp"
#include "storage/threads/shared_map.hpp"

#include <algorithm>
#include <format>

namespace muster::workflows {

namespace {

const std::uint64_t process_start_ms = steady_ms();

/// Returns when this process first saw the current value of the member's key.
std::uint64_t first_seen_ms(const member& m, const char* key) {
  static storage::shared_map<std::pair<member_id, std::string>,
                             std::pair<std::string, std::uint64_t>>
      all;
  return all.update({m.id(), key}, [value = value_in(m.own_config, key)](auto& seen) {
    if (seen.first != value) seen = {value, steady_ms()};
    return seen.second;
  });
}

/// Returns for how long the member may still run its protected instances, in ms.
std::uint64_t lease_left_ms(const context& ctx, const state_view& s, const member& owner) {
  const auto lease_ms = fence::longest_lease_ms(owner);
  const auto stop = fence::planned_stop_of(owner);
  if (lease_ms == 0 || (stop && stop->kind == fence::stop_kind::instances) ||
      s.row<member_standing>({}, owner.head.id).value_or(member_standing{}).is_dead)
    return 0;
  const auto now_ms = steady_ms();
  auto silent_ms = failover::reported_silent_ms(ctx, owner.id());
  if (const auto own = failover::own_silent_ms(ctx, owner.id()); own != 0)
    silent_ms = silent_ms == 0 ? own : std::min(silent_ms, own);
  if (silent_ms == 0) silent_ms = now_ms - process_start_ms;
  const auto end_ms = std::max(now_ms - std::min(now_ms, silent_ms) + fence::silence_ms(lease_ms),
                               watch_lease(s, owner, 0).extension_end_ms());
  return end_ms - std::min(end_ms, now_ms);
}

}  // namespace

fence::heard watch_lease(const state_view& s, const member& m, std::uint64_t last_ms) {
  fence::heard all{m.id(), last_ms, fence::longest_lease_ms(m)};
  if (fence::extension_of(m)) {
    all.extension_ms = fence::longest_run_ms(m);
    all.extension_seen_ms = first_seen_ms(m, fence::extension_key);
  }
  if (!fence::planned_stop_of(m)) return all;
  all.stop_seen_ms = first_seen_ms(m, fence::stop_key);
  const auto grace_s = fence::grace_s(s);
  all.grace_ms = 1000 * grace_s.value_or(0);
  if (!grace_s) all.lease_ms = 0;  // the member never counts as lost
  return all;
}

status await_lease_end(const context& ctx, const member& owner, const std::vector<instance>& all) {
  constexpr std::uint64_t wait_ms_max = 100'000;
  const auto may_run = [](const instance& i) {
    return fence::is_fencing_confirmed(i) && intent_of(i) != power::stopped;
  };
  if (std::ranges::none_of(all, may_run)) return ok();
  for (const auto deadline_ms = steady_ms() + wait_ms_max;;) {
    if (ctx.online().contains(owner.id()))
      return fail(errc::conflict, "Cluster member " + owner.name + " is back");
    const auto read = ctx.server().read(node::freshness::strict);
    MUSTER_TRY(read);
    const auto now = read->state->row<member>({}, owner.head.id);
    const auto left_ms = now ? lease_left_ms(ctx, *read->state, *now) : 0;
    if (left_ms == 0) return ok();
    if (steady_ms() + left_ms > deadline_ms)
      return fail(
          errc::busy,
          std::format("Cluster member {0} may run its instances for another {1} s, until its "
                      "lease ends. Try again then. If {0} is powered off, run: muster replica "
                      "promote INSTANCE --member-is-off",
                      owner.name, (left_ms + 999) / 1000));
    storage::pause(std::chrono::milliseconds(std::min<std::uint64_t>(left_ms, 1000)),
                   "the end of a member's lease");
  }
}

}  // namespace muster::workflows

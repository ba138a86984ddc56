#include "actors/fence/healer.hpp"

#include "actors/fence/fence.hpp"
#include "actors/raft/guarded.hpp"

#include <caf/send.hpp>

namespace muster::fence {

namespace {

using std::chrono::milliseconds;
using healer_pointer = healer_handle::stateful_pointer<healer_state>;
constexpr auto poll_interval = milliseconds(200);
/// Delay before a failed failover is retried.
constexpr auto again_after = std::chrono::seconds(10);
constexpr auto delay_after_success = std::chrono::seconds(1);
/// A failover has this long to assign its targets before the next member's failover is planned.
constexpr auto head_start = std::chrono::seconds(2);
/// After this time, a further failover takes the instances that a slow failover has not begun.
constexpr auto overdue_after = std::chrono::seconds(30);

/// Prepares the failovers that are coming up. Returns how long the healer may sleep.
milliseconds prepare_failovers(healer_state& state, const healer_settings& with,
                               const member_silence& now) {
  constexpr std::uint64_t silence_ms_min = 2000;
  constexpr std::uint64_t lead_ms_max = 60'000;
  auto wait = poll_interval;
  if (!now.may_fail_over) return wait;
  const auto now_ms = to_ms(with.now());
  for (const auto& m : now.received) {
    const auto lost_at_ms = state.watch.lost_at_ms(m, now.threshold_ms);
    if (m.lease_ms == 0 || lost_at_ms <= now_ms || lost_at_ms > now_ms + lead_ms_max ||
        now_ms < m.last_ms + silence_ms_min)
      continue;
    wait = std::min(wait, milliseconds(lost_at_ms - now_ms));
    const auto [known, is_first] = state.prepared_for.try_emplace(m.id, m.last_ms);
    if (is_first || std::exchange(known->second, m.last_ms) != m.last_ms) with.prepare(m.id);
  }
  return wait;
}

void find_lost_members(healer_pointer self, const std::shared_ptr<const healer_settings>& with,
                       const member_silence& now) {
  auto& state = self->state;
  // Lost members that are back get their instances only while no failover runs. Otherwise both
  // actions could decide about the same member at once.
  if (now.may_fail_over && state.in_progress == 0) with->return_instances();
  const auto at = with->now();
  for (const auto id :
       state.watch.lost(to_ms(at), now.may_fail_over, now.received, now.threshold_ms)) {
    if (state.in_progress != 0 && at < state.next_start) return;
    if (at < state.not_before[id] || !with->is_healable(id)) continue;
    ++state.in_progress;
    state.next_start = at + head_start;
    state.not_before[id] = at + overdue_after;
    with->heal(id, [id, boss = healer_handle(self)](status how) {
      caf::anon_send(boss, healed{id, std::move(how)});
    });
  }
}

}  // namespace

healer_handle::behavior_type healer(healer_pointer self, healer_settings with) {
  raft::stop_on_exception(self, "healer", with.stop);
  const auto all = std::make_shared<const healer_settings>(std::move(with));
  self->send(self, check_lost_members{});
  return {
      [=](check_lost_members) {
        const auto now = all->listen();
        find_lost_members(self, all, now);
        self->delayed_send(self, prepare_failovers(self->state, *all, now), check_lost_members{});
      },
      [=](const healed& m) {
        --self->state.in_progress;
        self->state.not_before[m.lost] = all->now() + (m.how ? delay_after_success : again_after);
      }};
}

}  // namespace muster::fence

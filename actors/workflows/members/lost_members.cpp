#include "actors/workflows/members/lost_members.hpp"

#include "actors/fence/fence.hpp"
#include "actors/node/runtime.hpp"
#include "actors/workflows/failover/gathering.hpp"
#include "actors/workflows/members/healing.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/intent.hpp"
#include "storage/threads/tasks.hpp"

namespace muster::workflows {

namespace {

using std::chrono::milliseconds;
constexpr std::uint64_t threshold_s_max = 1u << 31;

clock::time_point last_heard(node::runtime& r, member_id id) {
  for (const auto& peer : r.peers().health())
    if (peer.id == id) return peer.last_heard;
  return {};
}

/// Asks other members when they last heard from a lost member, without blocking the healer. A
/// leader whose daemon has just started has never heard from the lost member. If another member
/// has, the silence is not due to a power failure of the whole cluster, and the usual failover
/// threshold applies.
class silence_reports {
public:
  /// Returns when another member last heard from the member `id`, in the unit of `to_ms`; 0 while
  /// that is not known.
  std::uint64_t last_heard_ms(const context& ctx, member_id id) {
    constexpr auto ask_interval = std::chrono::seconds(3);
    auto& one = reports_[id];
    if (one.answer.valid() && one.answer.has_ended()) one.last_ms = one.answer.get();
    if (one.last_ms != 0 || one.answer.valid() || clock::now() < one.not_before) return one.last_ms;
    one.not_before = clock::now() + ask_interval;
    one.answer = storage::start_task("query about a silent member", [&ctx, id]() -> std::uint64_t {
      const auto silent_ms = failover::reported_silent_ms(ctx, id);
      const auto now_ms = fence::to_ms(clock::now());
      return silent_ms == 0 ? 0 : now_ms - std::min(now_ms - 1, silent_ms);
    });
    return 0;
  }

private:
  struct report {
    std::uint64_t last_ms = 0;
    clock::time_point not_before;
    storage::task<std::uint64_t> answer;
  };
  std::map<member_id, report> reports_;
};

fence::member_silence measure_silence(const context& ctx, silence_reports& others) {
  const auto running = ctx.server().now();
  if (!running) return {};
  const auto s = ctx.server().local_view();
  const auto config = s->only<server_config>().value_or(server_config{}).config;
  const auto threshold_s =
      units::number(value_in(config, "cluster.healing_threshold"), threshold_s_max).value_or(0);
  fence::member_silence now{(*running)->board().raft.now == raft::role::leader &&
                                threshold_s != 0 && !fence::is_failover_suspended(*s),
                            1000 * threshold_s};
  if (!now.may_fail_over) return now;
  for (const auto& peer : (*running)->peers().health()) {
    const auto m = s->row<member>({}, {peer.id.value});
    if (!m) continue;
    const auto lease_ms = fence::longest_lease_ms(*m);
    const bool is_given_up =
        is_lost(*m) || s->row<member_standing>({}, m->head.id).value_or(member_standing{}).is_dead;
    auto last_ms = peer.level == 0 ? 0 : fence::to_ms(peer.last_heard);  // 0 means never heard
    if (last_ms == 0 && lease_ms != 0 && !is_given_up) last_ms = others.last_heard_ms(ctx, peer.id);
    // A member that is marked as lost or was declared dead is not just booting late. The time 1
    // makes it count as silent since this member became the leader.
    if (last_ms == 0 && is_given_up) last_ms = 1;
    now.received.push_back({peer.id, last_ms, lease_ms});
  }
  return now;
}

}  // namespace

fence::healer_settings make_healer_settings(const context& ctx, raft::stop_member stop) {
  fence::healer_settings with;
  const auto row = [&ctx](member_id id) {
    return ctx.server().local_view()->row<member>({}, {id.value});
  };
  with.listen = [&ctx, others = std::make_shared<silence_reports>()] {
    return measure_silence(ctx, *others);
  };
  const auto returning = std::make_shared<storage::task<>>();
  const auto is_returning = [returning] { return returning->valid() && !returning->has_ended(); };
  with.is_healable = [&ctx, row, is_returning](member_id id) {
    const auto m = row(id);
    return m && !is_returning() && is_healable(*ctx.server().local_view(), *m);
  };
  with.prepare = [&ctx, row, running = std::make_shared<std::map<member_id, storage::task<>>>()](
                     member_id id) {
    auto& last = (*running)[id];
    if (last.valid() && !last.has_ended()) return;
    if (const auto m = row(id))
      last = storage::start_task("preparing the failover of " + m->name,
                                 [&ctx, m] { prepare_healing(ctx, *m); });
  };
  with.heal = [&ctx, row, planning = std::make_shared<storage::task<>>()](
                  member_id id, const std::function<void(status)>& then) {
    const auto running = ctx.server().now();
    const auto m = row(id);
    if (!running || !m)
      return then(fail(errc::unavailable, "this server is not currently an active cluster member"));
    const auto is_back = [runtime = *running, id, before = last_heard(**running, id)] {
      return last_heard(*runtime, id) != before;
    };
    *planning =
        storage::start_task("planning the failover of " + m->name, [&ctx, m, is_back, then] {
          try {
            heal(ctx, *m, is_back, then);
          } catch (const std::exception& e) {  // the healer waits for the result
            then(fail(errc::refused, std::string("Internal error: ") + e.what()));
            throw;
          }
        });
  };
  with.return_instances = [&ctx, returning, is_returning] {
    if (!is_returning() && !returned_lost_members(ctx).empty())
      *returning = storage::start_task("return of a lost member",
                                       [&ctx] { return_instances_to_lost_member(ctx); });
  };
  with.stop = std::move(stop);
  return with;
}

}  // namespace muster::workflows

#include "actors/workflows/members/lost_members.hpp"

#include "actors/fence/fence.hpp"
#include "actors/node/runtime.hpp"
#include "actors/state/planned_stops.hpp"
#include "actors/workflows/failover/gathering.hpp"
#include "actors/workflows/members/healing.hpp"
#include "actors/workflows/members/lease_watch.hpp"
#include "schemas/intent.hpp"
#include "storage/threads/shared_map.hpp"
#include "storage/threads/tasks.hpp"

#include <list>

namespace muster::workflows {

namespace {

using std::chrono::milliseconds;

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

/// What the healer's last pass has seen. Only the healer uses this.
struct observations {
  silence_reports others;
  std::map<member_id, fence::heard> leases;
  clock::time_point next_watch;
};

fence::member_silence measure_silence(const context& ctx, observations& last) {
  const auto running = ctx.server().now();
  if (!running) return {};
  const auto s = ctx.server().local_view();
  const auto threshold_s = fence::threshold_s(*s);
  fence::member_silence now{(*running)->board().raft.now == raft::role::leader &&
                                threshold_s != 0 && !fence::is_failover_suspended(*s),
                            1000 * threshold_s};
  if (!now.may_fail_over) {
    if (threshold_s == 0 || clock::now() < last.next_watch) return now;
    last.next_watch = clock::now() + std::chrono::seconds(2);
    for (const auto& m : s->all<member>()) watch_lease(*s, m, 0);
    return now;
  }
  for (const auto& peer : (*running)->peers().health()) {
    const auto m = s->row<member>({}, {peer.id.value});
    if (!m) continue;
    const auto lease_ms = fence::longest_lease_ms(*m);
    const bool is_given_up =
        is_lost(*m) || s->row<member_standing>({}, m->head.id).value_or(member_standing{}).is_dead;
    auto last_ms = peer.level == 0 ? 0 : fence::to_ms(peer.last_heard);  // 0 means never heard
    if (last_ms == 0 && lease_ms != 0 && !is_given_up)
      last_ms = last.others.last_heard_ms(ctx, peer.id);
    // A member that is marked as lost or was declared dead is not just booting late. The time 1
    // makes it count as silent since this member became the leader.
    if (last_ms == 0 && is_given_up) last_ms = 1;
    auto lease = watch_lease(*s, *m, last_ms);
    // Somebody has already decided that the member is gone.
    if (is_given_up) lease.grace_ms = lease.stop_seen_ms = 0;
    now.received.push_back(last.leases[peer.id] = lease);
  }
  return now;
}

/// Returns whether the member has a longer lease than the healer has waited for. A new leader can
/// apply such a record late.
bool has_longer_lease(const context& ctx, const fence::heard& awaited) {
  const auto s = ctx.server().local_view();
  const auto m = s->row<member>({}, {awaited.id.value});
  if (!m) return false;
  const auto now = watch_lease(*s, *m, 0);
  return now.lease_ms == 0 || now.lease_ms > awaited.lease_ms ||
         now.extension_end_ms() > awaited.extension_end_ms();
}

/// Logs each new reason why the failover of a member has failed.
void log_failover_result(const context& ctx, const member& lost, const status& how) {
  static storage::shared_map<member_id, std::string> last_error(std::chrono::hours(1));
  const auto error = how ? "" : how.error().detail;
  if (last_error.get(lost.id()) == error) return;
  last_error.put(lost.id(), error);
  if (!how)
    ctx.log("warning", "The failover of cluster member " + lost.name + " has failed: " + error);
}

}  // namespace

fence::healer_settings make_healer_settings(const context& ctx, raft::stop_member stop) {
  fence::healer_settings with;
  const auto row = [&ctx](member_id id) {
    return ctx.server().local_view()->row<member>({}, {id.value});
  };
  const auto seen = std::make_shared<observations>();
  with.listen = [&ctx, seen] { return measure_silence(ctx, *seen); };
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
  with.heal = [&ctx, row, seen, planning = std::make_shared<std::list<storage::task<>>>()](
                  member_id id, const std::function<void(status)>& report) {
    const auto running = ctx.server().now();
    const auto m = row(id);
    if (!running || !m)
      return report(
          fail(errc::unavailable, "this server is not currently an active cluster member"));
    const auto is_back = [&ctx, runtime = *running, awaited = seen->leases.at(id),
                          before = last_heard(**running, id)] {
      return last_heard(*runtime, awaited.id) != before || has_longer_lease(ctx, awaited);
    };
    const auto then = [&ctx, m, report](const status& how) {
      log_failover_result(ctx, *m, how);
      report(how);
    };
    planning->remove_if([](const storage::task<>& one) { return one.has_ended(); });
    planning->push_back(
        storage::start_task("planning the failover of " + m->name, [&ctx, m, is_back, then] {
          try {
            heal(ctx, *m, is_back, then);
          } catch (const std::exception& e) {  // the healer waits for the result
            then(fail(errc::refused, std::string("Internal error: ") + e.what()));
            throw;
          }
        }));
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

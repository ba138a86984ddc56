#include "actors/workflows/replicas/replica_keeper.hpp"

#include "actors/raft/guarded.hpp"
#include "actors/workflows/periodic.hpp"
#include "actors/workflows/replicas/held_replicas.hpp"
#include "actors/workflows/replicas/holders.hpp"
#include "actors/workflows/replicas/journeys.hpp"
#include "actors/workflows/replicas/own_replicas.hpp"
#include "actors/workflows/replicas/replica_board.hpp"

#include <caf/send.hpp>
#include <caf/stateful_actor.hpp>

namespace muster::workflows {

namespace {

using namespace std::chrono_literals;
using replicas_pointer = replicas_handle::stateful_pointer<replicas_state>;
using replica_settings_pointer = std::shared_ptr<const replica_settings>;
constexpr auto rounds_look_every = 500ms;
constexpr std::size_t rounds_at_once = 4;
constexpr std::chrono::milliseconds place_every = 2s;
constexpr std::chrono::milliseconds tend_every_so_often = 20s;

void begin_beside(replicas_pointer self, const replica_settings_pointer& with,
                  std::function<void()> work) {
  if (with->begin_work) return with->begin_work(std::move(work));
  self->spawn<caf::detached>([](const std::function<void()>& what) { what(); }, std::move(work));
}

/// Who has waited longest comes first: those whose rounds take longer than their interval are
/// always due.
void begin_due_rounds(replicas_pointer self, const replica_settings_pointer& with) {
  auto& state = self->state;
  const auto now = with->now();
  std::map<object_id, std::chrono::steady_clock::time_point> next;
  auto own = with->own();
  const auto due_at = [&](const due_replica& one) {
    return state.next.try_emplace(one.key.id, now).first->second;
  };
  std::stable_sort(own.begin(), own.end(),
                   [&](const auto& a, const auto& b) { return due_at(a) < due_at(b); });
  for (const auto& one : own) {
    auto& at = next[one.key.id] = due_at(one);
    at = std::min(at, now + one.interval);  // it may have been made shorter
    if (at > now || state.under_way.contains(one.key.id) ||
        state.under_way.size() >= rounds_at_once)
      continue;
    at = now + one.interval;
    state.under_way[one.key.id] = now;
    begin_beside(self, with, [with, key = one.key, boss = replicas_handle(self)] {
      with->bring_up_to_date(key);
      caf::anon_send(boss, round_ended{key.id});
    });
  }
  state.next = std::move(next);
}

void do_chore(replicas_pointer self, const replica_settings_pointer& with, replica_chore what,
              std::chrono::milliseconds every) {
  auto& state = self->state;
  auto& next = state.chores[what];
  auto& is_at = state.is_at[what];
  if (is_at || with->now() < next) return;
  next = with->now() + every;
  is_at = true;
  begin_beside(self, with, [with, what, boss = replicas_handle(self)] {
    (what == replica_chore::place ? with->place : with->tend)();
    caf::anon_send(boss, chore_ended{what});
  });
}

/// A holder that has nothing whole does not wait for a long interval.
std::chrono::milliseconds until_next(const context& ctx, const state_view& s, const instance& i) {
  const auto usual = interval_here(ctx, s, i);
  const auto standings = ctx.replicas().find(i.head.id);
  const bool is_untried = std::any_of(i.holders.begin(), i.holders.end(),
                                      [&](member_id id) { return !standings.contains(id); });
  if (is_untried && ctx.replicas().why_not(i.head.id).empty()) return 2s;
  return i.seeded.empty() ? std::min<std::chrono::milliseconds>(usual, 30s) : usual;
}

}  // namespace

replicas_handle::behavior_type replica_keeper(replicas_pointer self, replica_settings with) {
  raft::stop_on_exception(self, "replicas", with.stop);
  const auto all = std::make_shared<const replica_settings>(std::move(with));
  self->send(self, look_at_replicas{});
  return {[=](look_at_replicas) {
            begin_due_rounds(self, all);
            do_chore(self, all, replica_chore::place, place_every);
            do_chore(self, all, replica_chore::tend, tend_every_so_often);
            self->delayed_send(self, rounds_look_every, look_at_replicas{});
          },
          [=](const round_ended& m) {
            self->state.under_way.erase(m.of);
            begin_due_rounds(self, all);
          },
          [=](const chore_ended& m) { self->state.is_at[m.what] = false; }};
}

replica_settings replicas_of(const context& ctx, raft::stop_member stop) {
  replica_settings with;
  with.own = [&ctx] {
    std::vector<due_replica> all;
    const auto me = ctx.server().acting();
    if (!me) return all;
    for (const auto& i : me->view->referring<instance>(by_id(table::member, me->self)))
      if (!i.holders.empty()) all.push_back({key_of(i), until_next(ctx, *me->view, i)});
    return all;
  };
  with.bring_up_to_date = [&ctx](const row_key& of) {
    const auto done = bring_up_to_date(ctx, of);
    const auto why = done ? std::string{} : done.error().detail;
    if (ctx.replicas().note_failure(of.id, why) && !done)
      ctx.log("warning", "replicas of " + instances::container_name(of.id) + ": " + why);
  };
  with.place = [&ctx, none_wants_at = std::make_shared<log_index>()] {
    if (leads(ctx)) place_replicas_of_all(ctx, *none_wants_at);
  };
  with.tend = [&ctx] {
    end_cut_moves(ctx);
    tend_replicas(ctx);
  };
  with.stop = std::move(stop);
  return with;
}

}  // namespace muster::workflows

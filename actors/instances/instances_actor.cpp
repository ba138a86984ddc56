#include "actors/instances/instances_actor.hpp"

#include "actors/instances/order_log.hpp"
#include "actors/instances/order_scheduling.hpp"
#include "actors/instances/reconciler.hpp"
#include "actors/instances/recovery/positions.hpp"
#include "actors/instances/recovery/record_files.hpp"
#include "actors/instances/volume_maintenance.hpp"
#include "actors/instances/worker.hpp"
#include "actors/pools/volumes/volume_files.hpp"
#include "schemas/basic/log_lines.hpp"
#include "schemas/basic/metrics.hpp"

#include <caf/event_based_actor.hpp>
#include <caf/send.hpp>
#include <caf/typed_event_based_actor.hpp>

namespace muster::instances {

namespace {

using self_pointer = instances_handle::stateful_pointer<instances_state>;
constexpr auto look_every = std::chrono::milliseconds(1000);

/// Whether it runs is not changed by it.
bool leaves_it_alone(const orders::any& what) {
  return orders::is_one_of<orders::apply_devices, orders::clean_up, orders::snapshot,
                           orders::back_up, orders::delete_files, orders::maintain,
                           orders::run_frozen, orders::send>(what);
}

/// An exception of a library must not leave the instance's queue blocked.
status carry_out_or_fail(const instances_settings& with, const order& what) try {
  auto how = carry_out(with, what);
  if (how) write_record_after(with, what);
  if (how) advance_positions_after(with, what);
  if (!how) note_missing_files_after(with, what);
  return how;
} catch (const std::exception& e) {
  return fail(errc::refused, std::string("Internal error: ") + e.what());
}

void start_worker(self_pointer self, const order_ptr& what) {
  auto& known = self->state.known[what->key.id];
  if (!leaves_it_alone(what->what)) known.was_running = false;
  what->forced_ends = self->state.with->forced_ends();
  if (known.failing_since_ms != 0)
    what->failing_for_ms = now_ms(*self->state.with) - known.failing_since_ms;
  const auto kill = self->state.kills.extract(what);
  self->state.workers->run(
      task_name(*what), [with = self->state.with, what, boss = instances_handle(self),
                         killed = kill ? kill.mapped() : std::shared_future<void>()] {
        if (killed.valid()) killed.wait();
        const works_for its_request(what->trace);
        const auto name = what->is_own ? std::string{} : logged_name(*with, *what);
        auto how = carry_out_or_fail(*with, *what);
        if (!what->is_own) log_order(*with, name, *what, how);  // see `note_end` for the others
        caf::anon_send(boss, order_done{what, how});
        what->answer.set_value(std::move(how));
      });
}

/// Instances whose files it works on: the one that it is about, and one that is copied for it.
std::set<object_id> needed_by(const order& o) {
  std::set<object_id> all{o.key.id};
  const auto* remade = std::get_if<orders::remake>(&o.what);
  if (remade && remade->wish->how == remake_request::files::from_instance)
    all.insert(remade->wish->from.head.id);
  const auto* made = std::get_if<orders::create>(&o.what);
  if (made && made->source) all.insert(made->source->head.id);
  if (const auto* still = std::get_if<orders::run_frozen>(&o.what))
    for (const auto& key : still->others) all.insert(key.id);
  return all;
}

void begin_waiting_starts(self_pointer self) {
  while (const auto start = self->state.starts.next(now_ms(*self->state.with)))
    start_worker(self, start);
}

/// Begins it if its turn has come with all that it needs. Nobody waits for ever: of two orders, the
/// same one comes first in each queue.
void begin_if_free(self_pointer self, const order_ptr& what) {
  for (const auto id : needed_by(*what))
    if (self->state.queues[id].front() != what || self->state.held.contains(id)) return;
  if (!what->is_own || !std::holds_alternative<orders::start>(what->what))
    return start_worker(self, what);
  self->state.starts.add(what);
  begin_waiting_starts(self);
}

void take_order(self_pointer self, const order_ptr& what) {
  for (const auto id : needed_by(*what)) self->state.queues[id].push_back(what);
  begin_if_free(self, what);
}

/// By force, whatever else reads its files.
void stop_at_once(self_pointer self, const order_ptr& what) {
  self->state.workers->run(task_name(*what), [with = self->state.with, one = what] {
    const works_for its_request(one->trace);
    auto how = force_stop_during_reads(*with, *one);
    log_order(*with, logged_name(*with, *one), *one, how);
    one->answer.set_value(std::move(how));
  });
}

/// Ends a clean stop that is in the way. Finding the process reads the instance's pool, so a worker
/// kills it. The order waits for the kill, which would otherwise hit the instance after a restart.
void kill_first(self_pointer self, const order_ptr& what) {
  const auto killed = std::make_shared<std::promise<void>>();
  self->state.kills[what] = killed->get_future();
  self->state.workers->run(container_name(what->key.id) + ": kill",
                           [with = self->state.with, id = what->key.id, killed] {
                             with->drivers.processes->kill(id);
                             killed->set_value();
                           });
}

/// Of people.
void take_asked(self_pointer self, const order_ptr& what) {
  if (!self->state.boot && orders::is_one_of<orders::create, orders::stop>(what->what))
    self->state.ordered_before_boot.insert(what->key.id);
  const auto queue = self->state.queues.find(what->key.id);
  if (queue == self->state.queues.end()) return take_order(self, what);
  const auto& first = *queue->second.front();
  const auto now = schedule_of(*what, queue->second);
  const auto& with = *self->state.with;
  const auto me = now == order_schedule::beside ? with.acting() : std::nullopt;
  const auto row = me ? me->view->row<instance>(what->key.project, what->key.id) : std::nullopt;
  if (row && !row->ephemeral) return stop_at_once(self, what);  // else its files go, too
  const auto how = stop_mode_of(*what);
  const bool is_stop = std::holds_alternative<orders::stop>(what->what);
  what->may_be_done = now != order_schedule::waits || (is_stop && is_waiting_for_stop(first));
  if (now == order_schedule::ends_first)
    kill_first(self, what);
  else if (what->may_be_done && !how.force && how.timeout_s > 0)
    self->delayed_send(self, std::chrono::seconds(how.timeout_s), lose_patience{what});
  take_order(self, what);
}

/// If its turn has not come.
void give_up(self_pointer self, const order_ptr& what) {
  const auto queue = self->state.queues.find(what->key.id);
  if (queue == self->state.queues.end() || queue->second.front() == what) return;
  if (std::erase(queue->second, what) != 0)
    what->answer.set_value(fail(errc::refused, not_stopped_within(stop_mode_of(*what).timeout_s)));
}

bool leaves_it_running(const orders::any& what) {
  return orders::is_one_of<orders::start, orders::restart, orders::freeze, orders::unfreeze>(what);
}

/// What an order has come to, for the next look.
void note_end(instances_state& state, const order& what, const status& how) {
  auto& known = state.known[what.key.id];
  if (how) {
    const bool may_be_fenced = state.with->forced_ends() != what.forced_ends;
    known.was_running = !may_be_fenced && (leaves_it_running(what.what) ||
                                           (leaves_it_alone(what.what) && known.was_running));
    known.failures = 0;
    known.failing_since_ms = 0;
    known.not_before_ms = 0;
    state.logged_failures.erase(what.key.id);
  } else if (what.is_own && orders::is_one_of<orders::snapshot, orders::maintain>(what.what)) {
    log_own_failure(state, what, how.error());  // the upkeep retries these, and no start waits
  } else if (what.is_own) {
    const auto wait = wait_after_ms(++known.failures);
    known.not_before_ms = now_ms(*state.with) + wait;
    if (known.failing_since_ms == 0) known.failing_since_ms = now_ms(*state.with);
    log_own_failure(state, what, how.error());
  }
}

void finish_order(self_pointer self, const order& what, const status& how) {
  note_end(self->state, what, how);
  self->state.starts.release(what.key.id);
  begin_waiting_starts(self);
  const bool frees_others =
      self->state.is_booting && std::holds_alternative<orders::start>(what.what);
  if (what.is_own && (frees_others || (how && std::holds_alternative<orders::create>(what.what))))
    schedule_early_look(self);
  auto& queues = self->state.queues;
  std::set<order_ptr> next;
  for (const auto id : needed_by(what)) {
    self->state.last_work[id] = ++self->state.work_ended;
    auto& queue = queues[id];
    queue.pop_front();
    if (queue.empty())
      queues.erase(id);
    else
      next.insert(queue.front());
  }
  for (const auto& one : next) begin_if_free(self, one);
  // Not left to the periodic pass: by then the volumes may have moved again, or have been deleted.
  if (how && std::holds_alternative<orders::send>(what.what))
    self->state.upkeep->run("release of moved volumes", [with = self->state.with] {
      if (!volumes::moved_away(with->data_dir).empty()) release_moved_volumes(*with);
    });
}

}  // namespace

std::uint64_t now_ms(const instances_settings& with) {
  return 1 + static_cast<std::uint64_t>(std::chrono::duration_cast<std::chrono::milliseconds>(
                                            with.now().time_since_epoch())
                                            .count());
}

void take_own_order(self_pointer self, due_order what) {
  auto o = std::make_shared<order>(order{what.of, std::move(what.what)});
  o->is_own = true;
  o->trace = "reconcile";
  take_order(self, o);
}

void release_held(self_pointer self, const std::set<object_id>& ids) {
  auto& state = self->state;
  std::set<order_ptr> next;
  for (const auto id : ids) {
    state.held.erase(id);
    state.last_work[id] = ++state.work_ended;
    if (const auto queue = state.queues.find(id); queue != state.queues.end())
      next.insert(queue->second.front());
  }
  for (const auto& one : next) begin_if_free(self, one);
}

/// Schedules a reconciliation ahead of the periodic one. Its cost grows with the number of
/// instances, and so does the time for which requests are collected.
void schedule_early_look(self_pointer self) {
  if (std::exchange(self->state.is_early_look_due, true)) return;
  self->delayed_send(
      self,
      std::chrono::milliseconds(std::clamp<std::size_t>(2 * self->state.known.size(), 2, 250)),
      look_now{false});
}

instances_handle::behavior_type instances_actor(self_pointer self, instances_settings with) {
  constexpr auto tasks_max = reconcile::workers::one_for_each_object;
  self->state.workers.emplace(self, "instance orders", tasks_max, with.begin_work);
  self->state.upkeep.emplace(self, "instance upkeep", tasks_max, with.begin_upkeep);
  self->state.with = std::make_shared<const instances_settings>(std::move(with));
  self->send(self, look_now{});
  return {
      [=](const begin_order& m) { take_asked(self, m.what); },
      [=](const lose_patience& m) { give_up(self, m.what); },
      [=](const order_done& m) { finish_order(self, *m.what, m.how); },
      [=](instances_arrived) { schedule_early_look(self); },
      [=](const snapshots_changed& m) { self->state.with_changed_snapshots.insert_range(m.of); },
      [=](look_now m) {
        begin_waiting_starts(self);
        begin_round(self, m.is_periodic);
        if (!m.is_periodic) {
          self->state.is_early_look_due = false;
          return;
        }
        counts().instances_turns.fetch_add(1, std::memory_order_relaxed);
        self->delayed_send(self, look_every, look_now{});
      },
      [=](const identity_confirmed& m) { on_identity_confirmed(self, m); },
      [=](const boot_planned& m) { on_boot_planned(self, m); },
      [=](const pool_observed& m) { on_pool_observed(self, m); },
      [=](const correction_done& m) { on_correction_done(self, m); },
      [=](const pool_maintained& m) { on_pool_maintained(self, m); },
      [=](const member_maintained& m) { on_member_maintained(self, m); },
      [=](const trash_checked& m) { on_trash_checked(self, m); },
  };
}

}  // namespace muster::instances

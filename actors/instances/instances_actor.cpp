#include "actors/instances/instances_actor.hpp"

#include "actors/host/limits/disk_size.hpp"
#include "actors/instances/applications/program_exit.hpp"
#include "actors/instances/boot_intent.hpp"
#include "actors/instances/current_devices.hpp"
#include "actors/instances/drivers/settling.hpp"
#include "actors/instances/holding.hpp"
#include "actors/instances/order_log.hpp"
#include "actors/instances/order_scheduling.hpp"
#include "actors/instances/ready_state.hpp"
#include "actors/instances/recovery/lost.hpp"
#include "actors/instances/recovery/record_files.hpp"
#include "actors/instances/shared/root_disks.hpp"
#include "actors/instances/situation.hpp"
#include "actors/instances/size_warning.hpp"
#include "actors/instances/snapshots/shown_names.hpp"
#include "actors/instances/snapshots/upkeep.hpp"
#include "actors/instances/transfer/carrying.hpp"
#include "actors/instances/vms/vm_warnings.hpp"
#include "actors/instances/volume_maintenance.hpp"
#include "actors/instances/worker.hpp"
#include "actors/state/instance_references.hpp"
#include "actors/state/restrictions/restrictions.hpp"
#include "schemas/applications.hpp"
#include "schemas/basic/log_lines.hpp"
#include "schemas/basic/metrics.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/basic/wall_clock.hpp"
#include "schemas/expanded.hpp"
#include "schemas/intent.hpp"
#include "schemas/projects.hpp"
#include "schemas/replica_policy.hpp"
#include "storage/driver_pools/volume_pools.hpp"
#include "storage/instances/exit_causes.hpp"
#include "storage/instances/trash.hpp"
#include "storage/instances/vm_files.hpp"
#include "storage/owners/provenance.hpp"
#include "storage/owners/settled_clock.hpp"

#include <caf/event_based_actor.hpp>
#include <caf/send.hpp>
#include <caf/typed_event_based_actor.hpp>

namespace muster::instances {

namespace {

using self_pointer = instances_handle::stateful_pointer<instances_state>;
constexpr auto look_every = std::chrono::milliseconds(1000);
constexpr auto sweep_every = std::chrono::minutes(10);
constexpr auto short_sweep_every = std::chrono::seconds(10);
constexpr auto tend_every = std::chrono::seconds(10);
constexpr std::size_t fits_at_once_max = 500;  ///< each is a process

/// On a thread of its own, unless whoever has made this actor sees to that.
void begin_work(self_pointer self, std::function<void()> work) {
  if (const auto& begin = self->state.with->begin_work) return begin(std::move(work));
  self->spawn<caf::detached>([](const std::function<void()>& what) { what(); }, std::move(work));
}

/// Whether it runs is not changed by it.
bool leaves_it_alone(const orders::any& what) {
  return orders::is_one_of<orders::apply_devices, orders::clean_up, orders::snapshot,
                           orders::back_up, orders::delete_files, orders::maintain,
                           orders::run_frozen, orders::send>(what);
}

std::uint64_t now_ms(const instances_settings& with) {
  return 1 + static_cast<std::uint64_t>(std::chrono::duration_cast<std::chrono::milliseconds>(
                                            with.now().time_since_epoch())
                                            .count());
}

void start_worker(self_pointer self, const order_ptr& what) {
  auto& known = self->state.known[what->key.id];
  if (!leaves_it_alone(what->what)) known.was_running = false;
  what->forced_ends = self->state.with->forced_ends();
  if (known.failing_since_ms != 0)
    what->failing_for_ms = now_ms(*self->state.with) - known.failing_since_ms;
  begin_work(self, [with = self->state.with, what, boss = instances_handle(self)] {
    const works_for its_request(what->trace);
    const auto name = what->is_own ? std::string{} : logged_name(*with, *what);
    auto how = carry_out(*with, *what);
    if (how) write_record_after(*with, *what);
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
    if (self->state.queues[id].front() != what) return;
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
  begin_work(self, [with = self->state.with, one = what] {
    const works_for its_request(one->trace);
    auto how = force_stop_during_reads(*with, *one);
    log_order(*with, logged_name(*with, *one), *one, how);
    one->answer.set_value(std::move(how));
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
    with.drivers.processes->kill(what->key.id);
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
  } else if (what.is_own) {
    const auto wait = wait_after_ms(++known.failures);
    known.not_before_ms = now_ms(*state.with) + wait;
    if (known.failing_since_ms == 0) known.failing_since_ms = now_ms(*state.with);
    log_own_failure(state, what, how.error());
  }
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
    auto& queue = queues[id];
    queue.pop_front();
    if (queue.empty())
      queues.erase(id);
    else
      next.insert(queue.front());
  }
  for (const auto& one : next) begin_if_free(self, one);
  // Not left to the periodic pass: by then the volumes may have moved again, or have been deleted.
  if (how && std::holds_alternative<orders::send>(what.what) &&
      !volumes::moved_away(self->state.with->data_dir).empty())
    begin_work(self, [with = self->state.with] { release_moved_volumes(*with); });
}

/// An order of the actor's own; its failure is logged, and it is given again later.
order_ptr own_order(orders::any what, const row_key& key) {
  auto o = std::make_shared<order>(order{key, std::move(what)});
  o->is_own = true;
  o->trace = "reconcile";
  return o;
}

void report(const instances_settings& with, const instance& row, instance_status seen,
            const char* action) {
  (void)with.write(report_instance{key_of(row), row.generation, seen, action}, {}, "reconcile")
      .ok();
}

/// Stops what runs here without right. Its files stay: the owner decides.
void abandon(const instances_settings& with, const instance& row) {
  container c;
  c.data_dir = with.data_dir;
  c.id = row.head.id;
  with.log("instance " + row.name + " now belongs to another member: stopping it on this member");
  if (auto stopped = with.drivers.runtime_of(c).stop(c, true, 0); !stopped)
    with.log(stopped.error().detail);
}

/// It is not wanted any more; an ephemeral one goes, and with its record its files.
void report_ended(self_pointer self, const instance& row) {
  const auto& with = *self->state.with;
  if (::access(pending_restart_file(with.data_dir, row.head.id).c_str(), F_OK) == 0)
    return take_order(self, own_order(orders::start{}, key_of(row)));
  const auto me = with.acting();
  const auto config = me ? expand(*me->view, row).config : string_map{};
  auto& known = self->state.known[row.head.id];
  const bool is_protected = me && !replica_policy_of(*me->view, row).healing.empty();
  const auto cause =
      crash_cause(container_directory(with.data_dir, row.head.id), row, is_protected);
  const bool crashed = !cause.empty();
  if (crashed) with.log("instance " + row.name + " has crashed: " + cause);
  const bool restarts =
      units::flag(value_in(config, "boot.autorestart")).value_or(crashed && is_protected);
  if (me && is_application(row.config) ? schedule_restart(with, *me, row, known, now_ms(with))
                                       : restarts && may_restart(known, now_ms(with))) {
    if (known.rests_until_ms <= now_ms(with))
      take_order(self, own_order(orders::start{}, key_of(row)));
    return;
  }
  if (awaits_output_reader(row)) return;
  if (me && crashed)
    note(with, *me, instance_crashed, key_of(row),
         fail(errc::unavailable, cause + ": run incus start"));
  if (!with.write(want_instance{key_of(row), power::stopped, {}}, {}, "reconcile")) return;
  if (!row.ephemeral) return report(with, row, instance_status::stopped, "shutdown");
  note_last_record(with, row);
  if (!with.write(erase_object{key_of(row), {}}, {}, "reconcile")) return;
  take_order(self, own_order(orders::remove{row}, key_of(row)));
}

/// Its record has been missing for a minute: is it missing now?
void remove_stranger(self_pointer self, object_id id) {
  const auto& with = *self->state.with;
  const auto directory = container_directory(with.data_dir, id);
  const auto who = load_container_identity(directory);
  if ((who && !storage::is_created_here(with.data_dir, directory, who->birth)) || !with.readable())
    return;
  const auto me = with.acting();
  if (!me) return;
  if (me->view->is_referred<instance>(by_id(table::instance, id))) return;
  with.log(container_name(id) + " has no database record: moving its files to the trash");
  orders::remove all;
  all.last.head.id = id;
  take_order(self, own_order(std::move(all), {table::instance, {}, id}));
}

/// Says it once for each pool.
void note_size(self_pointer self, const acting_member& me, const std::string& pool,
               const status& held) {
  const auto row = me.view->by_name<storage_pool>({}, pool);
  if (held || !row || !self->state.unheld.insert(pool).second) return;
  const auto& why = held.error().detail;
  self->state.with->log("storage pool " + pool + ": size limits are not enforced: " + why);
  (void)self->state.with
      ->write(raise_warning{size_unheld, me.self, key_of(*row), why, severity::low}, {},
              "reconcile")
      .ok();
}

/// Limits take no worker: a change of a profile can be one of a thousand containers.
void limit(self_pointer self, const instance& row) {
  const auto& with = *self->state.with;
  const auto me = with.acting();
  if (!me) return;
  auto& known = self->state.known[row.head.id];
  const auto init = known.init = with.drivers.processes->pid_of(row.head.id);
  known.limited = clear_ready_after_reboot(with, row, init) ? me->view->applied() : log_index{};
  const auto pending = pending_restart_file(with.data_dir, row.head.id);
  // A reboot inside the container completes the restart.
  if (pid_t former = 0; init != 0 && std::ifstream(pending) >> former && former != init)
    ::unlink(pending.c_str());
  if (auto held = hold_to_limits(with.drivers, state_of(with), with.data_dir, key_of(row)); !held)
    with.log("instance " + row.name + ": " + held.error().detail);
  const auto c = container_of(*me->view, row, with.data_dir);
  note_size(self, *me, pool_of(with.data_dir, c.id), check_disk_size(c));
  if (has_current_devices(with.drivers, *me->view, row, c)) return;
  if (self->state.queues.size() < fits_at_once_max)
    return take_order(self, own_order(orders::apply_devices{}, key_of(row)));
  known.limited = {};  // at the next look
}

void carry_out_task(self_pointer self, const task& t, const instance* row) {
  const auto& with = *self->state.with;
  switch (t.what) {
    case step::create:
      return take_order(self, own_order(orders::create{}, key_of(*row)));
    case step::start:
      return take_order(self, own_order(orders::start{}, key_of(*row)));
    case step::stop:
      return take_order(self, own_order(orders::stop{true}, key_of(*row)));
    case step::freeze:
      return take_order(self, own_order(orders::freeze{}, key_of(*row)));
    case step::limit:
      return limit(self, *row);
    case step::tidy:
      return take_order(self, own_order(orders::clean_up{}, key_of(*row)));
    case step::abandon:
      return abandon(with, *row);
    case step::leave:
      return take_order(self, own_order(orders::leave{*row}, key_of(*row)));
    case step::remove:
      return remove_stranger(self, t.id);
    case step::report_running:
      return report(with, *row, instance_status::running, "");
    case step::report_frozen:
      return report(with, *row, instance_status::frozen, "");
    case step::report_stopped:
      return report(with, *row, instance_status::stopped, "");
    case step::report_ended:
      return report_ended(self, *row);
  }
}

/// As what this server acts, when that is certain; none: it touches nothing.
std::optional<acting_member> certain_member(instances_state& state) {
  const auto& with = *state.with;
  const auto as = [](const acting_member& m) {
    return m.cluster + " " + std::to_string(m.self.value);
  };
  auto me = with.acting();
  if (me && as(*me) == state.looked_as) return me;
  if (!state.looked_as.empty() && !state.known.empty())
    with.log(
        "this server's member identity has changed: the containers of its former identity are left "
        "untouched");
  state.looked_as.clear();
  for (auto& [id, m] : state.known) m.absent_since_ms = 0;
  if (!me || !with.readable()) return std::nullopt;  // the records may be old
  me = with.acting();
  if (me) state.looked_as = as(*me);
  return me;
}

/// Says it once: what has no record is not touched at once.
void note_strangers(const instances_state& state, const situation& now) {
  for (const auto& [id, m] : state.known)
    if (m.absent_since_ms == now.now_ms)
      state.with->log(
          container_name(id) +
          " has no record: it is left alone for one minute in case its database record arrives");
}

/// Sooner where a disk is nearly full. One at a time: there may be much to remove.
void sweep(self_pointer self) {
  auto& state = self->state;
  const auto now = std::chrono::steady_clock::now();
  if (now - state.swept < short_sweep_every || *state.is_sweeping) return;
  if (now - state.swept < sweep_every && !is_trash_in_the_way(state.with->data_dir)) return;
  state.swept = now;
  *state.is_sweeping = true;
  begin_work(self, [drivers = state.with->drivers, goes_on = state.is_sweeping] {
    drivers.store->sweep_trash();
    *goes_on = false;
  });
}

void tend_volumes_of(self_pointer self, const acting_member& me) {
  auto& state = self->state;
  remove_orphaned_volumes(*state.with, me, state.volumes);
  maintain_volumes(
      state.with, me, state.volumes,
      [&](const std::string& pool, const status& held) { note_size(self, me, pool, held); },
      [&](std::function<void()> what) { begin_work(self, std::move(what)); });
}

/// Its schedule wants a snapshot: it gets one, or a warning says why not.
void follow_schedule(self_pointer self, const acting_member& me, const instance& row,
                     bool is_running) {
  auto& state = self->state;
  const auto now = wall_ms();
  const auto minute = now / 60'000;
  auto& last = state.known[row.head.id].snapshot_minute;
  if (last == minute) return;
  auto due = scheduled_snapshot(*me.view, row, is_running, state.volumes.began_ms, now);
  if (due && !*due) return;
  last = minute;
  note(*state.with, me, snapshot_unnamed, key_of(row), due ? ok() : status(due.error()));
  if (!due) return;
  take_order(self, own_order(orders::snapshot{**std::move(due)}, key_of(row)));
}

std::map<object_id, string_map> configs_of_running(const acting_member& me, const situation& now) {
  std::map<object_id, string_map> all;
  for (const auto& [id, row] : now.rows)
    if (const auto here = now.seen.find(id);
        row.owner == me.self && here != now.seen.end() && here->second.is_running)
      all[id] = expand(*me.view, row).config;
  return all;
}

/// The new owner has not taken its files over. Should it be gone for good, and the record with it,
/// they are to stay.
void keep_only_copy(const instances_settings& with, const acting_member& me, const instance& row) {
  const auto folder = container_directory(with.data_dir, row.head.id);
  const auto who = load_container_identity(folder);
  if (!who || !storage::is_created_here(with.data_dir, folder, who->birth)) return;
  if (storage::shared_pool_at(folder)) return;
  log_index noted;
  note_record(*me.view, row, folder, noted);
  storage::remove_provenance(with.data_dir, folder);
}

/// Snapshots and backups end, and what was cut short leaves files.
void tend(self_pointer self, const acting_member& me, const situation& seen) {
  auto& state = self->state;
  const auto now = std::chrono::steady_clock::now();
  // The pass reads files of every instance. Snapshot schedules need one pass in each minute.
  const auto period = tend_every * std::clamp<std::int64_t>(std::ssize(seen.rows) / 30, 1, 3);
  if (state.tended != decltype(now){} && now - state.tended < period) return;
  if (state.tended == decltype(now){}) note_old_folders(state.with->data_dir);
  state.tended = now;
  tend_volumes_of(self, me);
  for (const auto& pool : resolve_size_warnings(*state.with, me)) state.unheld.erase(pool);
  drop_left_arrivals(*state.with, me);
  drop_left_gatherings(*state.with, [&](object_id id) { return state.queues.contains(id); });
  show_names(state.with->acting, state.with->data_dir);
  const auto settled = storage::settled_now(state.with->data_dir);
  const auto configs = configs_of_running(me, seen);
  state.with->drivers.processes->rebalance_cpus(configs);
  for (const auto& [id, config] : configs)
    note(*state.with, me, "Soft limit of memory does not hold", key_of(seen.rows.at(id)),
         check_soft_limit(state.with->data_dir, id, config));
  for (const auto& [id, row] : seen.rows) {
    if (row.owner != me.self && row.status == instance_status::creating)
      keep_only_copy(*state.with, me, row);
    if (row.owner != me.self || state.queues.contains(id)) continue;
    note_record(*me.view, row, container_directory(state.with->data_dir, id),
                state.known[id].noted);
    const auto here = seen.seen.find(id);
    if (row.wanted == power::running && here != seen.seen.end() && here->second.is_frozen) {
      take_order(self,
                 own_order(orders::unfreeze{}, key_of(row)));  // who copied its files was killed
      continue;
    }
    const bool is_running = here != seen.seen.end() && here->second.is_running;
    if (is_application(row.config) && is_steady(state.known[id], seen.now_ms))
      note(*state.with, me, application_ends, key_of(row), ok());
    if (auto trimmed = trim_lxc_log(container_directory(state.with->data_dir, id)); !trimmed)
      state.with->log("instance " + row.name + ": " + trimmed.error().detail);
    follow_schedule(self, me, row, is_running);
    if (upkeep_of(*me.view, row, state.with->data_dir, settled).is_due() ||
        has_detached_disks(*me.view, state.with->data_dir, row))
      take_order(self, own_order(orders::maintain{}, key_of(row)));
  }
}

void look(self_pointer self) {
  auto& state = self->state;
  auto me = certain_member(state);
  if (me && !state.boot) {
    state.boot = begin_boot(*state.with, *me, state.ordered_before_boot);
    if (state.boot && state.with->has_booted) state.with->has_booted();
    me = certain_member(state);  // with what was written
  }
  if (!me) return;
  situation now;
  now.self = me->self;
  now.cluster = me->cluster;
  now.now_ms = now_ms(*state.with);
  now.seen = state.with->drivers.processes->observe();
  fill_records(*me, now, std::exchange(state.previous, {}));
  for (const auto& [id, queue] : state.queues) now.busy.insert(id);
  if (auto run = state.with->drivers.processes->lxcfs_generation();
      std::exchange(state.shown_since, run) != run)
    for (auto& [id, m] : state.known) m.limited = {};  // they may show files of one that has ended
  for (const auto id : state.nodes.poll_changes(*me, now.rows)) state.known[id].limited = {};
  for (const auto& [id, row] : now.rows)  // a guest may release a device at any time
    if (is_machine(row) && vms::has_unplugged(container_directory(state.with->data_dir, id)))
      state.known[id].limited = {};
  note_absence(*me, now);
  remember(state.known, now);
  // Fenced instances are to run again, also those that were seen while the guard was killing them.
  if (const auto ends = state.with->forced_ends(); std::exchange(state.forced_ends, ends) != ends)
    for (auto& [id, m] : state.known) m.was_running = false;
  note_strangers(state, now);
  now.known = state.known;
  auto waiting =
      state.boot->held_back(now.now_ms, [&](object_id id) { return is_settled(now, id); });
  state.is_booting = !waiting.empty();
  now.held_back.merge(waiting);
  for (const auto& t : plan(now)) {
    const auto row = now.rows.find(t.id);
    carry_out_task(self, t, row == now.rows.end() ? nullptr : &row->second);
  }
  write_changed_records(state, *me, now.rows);
  resume_interrupted(*state.with, *me, now);
  vms::resolve_emulation_without_vms(*state.with, *me, now.rows);
  tend(self, *me, now);
  sweep(self);
  state.previous = {me->view->applied(), std::move(now)};
}

}  // namespace

instances_handle::behavior_type instances_actor(self_pointer self, instances_settings with) {
  self->state.with = std::make_shared<const instances_settings>(std::move(with));
  self->send(self, look_now{});
  return {
      [=](const begin_order& m) { take_asked(self, m.what); },
      [=](const lose_patience& m) { give_up(self, m.what); },
      [=](const order_done& m) { finish_order(self, *m.what, m.how); },
      [=](instances_arrived) { schedule_early_look(self); },
      [=](look_now m) {
        begin_waiting_starts(self);
        look(self);
        if (!m.is_periodic) {
          self->state.is_early_look_due = false;
          return;
        }
        counts().instances_turns.fetch_add(1, std::memory_order_relaxed);
        self->delayed_send(self, look_every, look_now{});
      },
  };
}

}  // namespace muster::instances

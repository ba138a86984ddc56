#include "actors/instances/reconciler.hpp"

#include "actors/instances/boot_intent.hpp"
#include "actors/instances/shared_maintenance.hpp"
#include "actors/state/volumes.hpp"
#include "schemas/problems/warning_types.hpp"
#include "schemas/shared_pools.hpp"
#include "storage/data_layout.hpp"
#include "storage/instances/trash.hpp"
#include "storage/instances/vm_files.hpp"

#include <filesystem>

namespace muster::instances {

namespace {

constexpr auto sweep_period = std::chrono::minutes(10);
constexpr auto upkeep_period = std::chrono::seconds(10);
constexpr std::size_t corrections_in_pool_max = 16;
constexpr std::size_t device_changes_max = 500;  ///< each is a process

/// Returns the pool that holds the instance's files. An instance without files counts as in
/// "default".
std::string listed_pool(const instances_state& state, object_id id) {
  const auto listed = state.listing.find(id);
  return listed == state.listing.end() ? "default" : listed->second;
}

bool has_work(const instances_state& state, object_id id) {
  return state.queues.contains(id) || state.held.contains(id);
}

bool has_had_work_since(const instances_state& state, object_id id, std::uint64_t stamp) {
  const auto last = state.last_work.find(id);
  return has_work(state, id) || (last != state.last_work.end() && last->second > stamp);
}

/// Returns whether the last observation of the instance still describes it. The guard's kills make
/// all earlier observations worthless.
bool is_observed(const instances_state& state, object_id id) {
  const auto listed = state.listing.find(id);
  if (listed == state.listing.end()) return !has_had_work_since(state, id, state.listed_at);
  const auto& last = state.pools.at(listed->second).observed;
  return last.asked.contains(id) && last.began_at >= state.fenced_at &&
         !has_had_work_since(state, id, last.began_at);
}

/// Has a quorum confirm the records, which may be old after a start, a join or a reset.
void confirm_identity(actor_pointer self, bool is_member) {
  auto& state = self->state;
  if (!state.looked_as.empty() && !state.known.empty())
    state.with->log(
        "this server's member identity has changed: the containers of its former identity are left "
        "untouched");
  state.looked_as.clear();
  for (auto& [id, m] : state.known) m.absent_since_ms = 0;
  if (!is_member || std::exchange(state.is_preparing, true)) return;
  state.upkeep->request("confirmation of the records", identity_confirmed{}, [with = state.with] {
    const auto me = with->readable() ? with->acting() : std::nullopt;
    return identity_confirmed{me ? identity_of(*me) : ""};
  });
}

/// Applies `boot.autostart`. Orders for the instances concerned wait, so that it cannot undo them.
void plan_boot(actor_pointer self, acting_member member) {
  auto& state = self->state;
  if (std::exchange(state.is_preparing, true)) return;
  auto ordered = state.ordered_before_boot;
  for (const auto& [id, queue] : state.queues) ordered.insert(id);
  auto held = instances_with_autostart(member);
  std::erase_if(held, [&](object_id id) { return ordered.contains(id); });
  state.held.insert(held.begin(), held.end());
  state.upkeep->request(
      "autostart", boot_planned{std::nullopt, held},
      [with = state.with, ordered, held, me = std::make_shared<acting_member>(std::move(member))] {
        return boot_planned{begin_boot(*with, *me, ordered), held};
      });
}

pool_observed observe_pool(const instances_settings& with, const std::string& pool,
                           observation seen, const std::set<object_id>& vms) {
  seen.found_here = with.drivers.processes->observe(seen.asked);
  // An instance that has processes but unreadable files stays unobserved, and so keeps its status.
  std::erase_if(seen.asked, [&](object_id id) {
    return !seen.found_here.contains(id) && with.drivers.processes->stalled_pool_of(id);
  });
  pool_observed m{pool, std::move(seen)};
  for (const auto id : vms)  // a guest may release a device at any time
    if (vms::has_unplugged(container_directory(with.data_dir, id))) m.unplugged.push_back(id);
  return m;
}

/// Warns once for each pool.
void warn_of_size(actor_pointer self, const std::string& pool, const status& enforced) {
  auto& state = self->state;
  const auto me = enforced ? std::nullopt : state.with->acting();
  const auto row = me ? me->view->by_name<storage_pool>({}, pool) : std::nullopt;
  if (!row || !state.unheld.insert(pool).second) return;
  const auto& why = enforced.error().detail;
  state.with->log("storage pool " + pool + ": size limits are not enforced: " + why);
  state.upkeep->run(
      "warning about pool " + pool,
      [with = state.with, warning = raise_warning{warning_type::size_not_enforced, me->self,
                                                  key_of(*row), why, severity::low}] {
        ignore_error(with->write(warning, {}, "reconcile"), "the log has the same text");
      });
}

/// Schedules a new check of all limits if a warning about a limit or a device was deleted.
/// Otherwise these are checked only when they change, and the warning would not return.
void recheck_deleted_limit_warnings(instances_state& state) {
  const auto me = state.with->acting();
  if (!me) return;
  const bool was_deleted = std::ranges::any_of(
      state.limit_warnings, [&](const row_key& key) { return !me->view->get(key); });
  state.limit_warnings.clear();
  for (const auto& w : me->view->all<warning>())
    if (w.location == me->self && w.status != warning_status::resolved &&
        (w.type == warning_type::limit_not_enforced || w.type == warning_type::size_not_enforced ||
         w.type == warning_type::devices_not_applied))
      state.limit_warnings.push_back(key_of(w));
  if (!was_deleted) return;
  state.unheld.clear();
  for (auto& [id, known] : state.known) known.limited = {};
}

void take_orders_of(actor_pointer self, const correction& what) {
  for (const auto one : what.steps)
    if (auto order = order_for_step(one, what.row))
      take_own_order(self, {key_of(*what.row), *std::move(order)});
}

void begin_correction(actor_pointer self, const std::string& pool, correction what) {
  auto& state = self->state;
  ++state.pools[pool].correcting;
  state.held.insert(what.id);
  take_orders_of(self, what);  // they wait, because a clean-up removes the traces of a crash
  what.now_ms = now_ms(*state.with);
  what.may_apply_devices = state.queues.size() < device_changes_max;
  if (const auto known = state.known.find(what.id); known != state.known.end()) {
    if (std::ranges::count(what.steps, step::limit) != 0) {
      known->second.limited = state.previous.applied;
      known->second.init = state.previous.found.seen.at(what.id).init;
    }
    what.known = known->second;
  }
  const auto name = "correction of " + (what.row ? what.row->name : container_name(what.id));
  const correction_done failed{pool, {what.id}};
  state.upkeep->request(name, failed, [with = state.with, pool, what = std::move(what)] {
    return correction_done{pool, correct(*with, what)};
  });
}

void begin_due_corrections(actor_pointer self, const std::string& pool) {
  auto& jobs = self->state.pools[pool];
  while (!jobs.due.empty() && jobs.correcting < corrections_in_pool_max) {
    auto next = std::move(jobs.due.front());
    jobs.due.pop_front();
    if (is_observed(self->state, next.id)) begin_correction(self, pool, std::move(next));
  }
}

/// Replaces the corrections that have not begun with those of the new plan.
void dispatch_plan(actor_pointer self, const acting_member& me, const std::vector<task>& tasks) {
  auto& state = self->state;
  const auto& now = state.previous.found;
  std::map<object_id, correction> all;
  const auto correction_of = [&](object_id id) -> correction& {
    const auto [at, is_new] = all.try_emplace(id, correction{id});
    if (is_new && now.rows.contains(id)) at->second.row = now.rows.at(id);
    return at->second;
  };
  for (const auto& t : tasks) correction_of(t.id).steps.push_back(t.what);
  for (const auto& [id, row] : now.rows)
    if (was_interrupted(me, now, row)) correction_of(id).resumes = true;
  for (auto& [pool, jobs] : state.pools) jobs.due.clear();
  for (auto& [id, what] : all) {
    const auto is_order = [&row = what.row](step one) {
      return order_for_step(one, row).has_value();
    };
    const auto pool = listed_pool(state, id);
    if (!what.resumes && std::ranges::all_of(what.steps, is_order))
      take_orders_of(self, what);
    else if (std::ranges::count(what.steps, step::abandon) != 0)  // it must not run twice
      begin_correction(self, pool, std::move(what));
    else
      state.pools[pool].due.push_back(std::move(what));
  }
  for (const auto& [pool, jobs] : state.pools) begin_due_corrections(self, pool);
}

idle_instance as_idle(const situation& now, const instance& row) {
  const auto id = row.head.id;
  idle_instance idle{row};
  if (now.busy.contains(id))  // the observation is outdated
    idle.seen.is_running = row.status == instance_status::running;
  else if (now.seen.contains(id))
    idle.seen = now.seen.at(id);
  idle.is_steady = !now.known.contains(id) || is_steady(now.known.at(id), now.now_ms);
  return idle;
}

/// Returns the work of each pool's job: all of it if that is due, and otherwise the changed
/// records.
std::map<std::string, pool_upkeep> due_upkeep(instances_state& state, const acting_member& me) {
  const auto& now = state.previous.found;
  std::map<std::string, pool_upkeep> all;
  const auto edited = std::exchange(state.with_changed_snapshots, {});
  const auto upkeep_for = [&](const std::string& pool, const record_head& of) -> pool_upkeep* {
    const auto& jobs = state.pools[pool];
    const auto since = jobs.records_behind_since.value_or(state.records_written_at);
    const bool is_edited = edited.contains(of.id);
    const bool is_changed = is_edited || (since && of.modified > since);
    const bool is_busy = jobs.is_maintaining || state.queues.contains(of.id);
    if (is_busy && is_edited) state.with_changed_snapshots.insert(of.id);
    if (is_busy || (!jobs.is_upkeep_due && !is_changed)) return nullptr;
    return &all.try_emplace(pool, pool_upkeep{pool, jobs.is_upkeep_due}).first->second;
  };
  const auto is_current = [&](const auto& one) {
    return one.second.is_maintaining ||
           (!one.second.is_upkeep_due && !one.second.records_behind_since);
  };
  if (state.records_written_at == me.view->applied() && edited.empty() &&
      std::ranges::all_of(state.pools, is_current))
    return all;
  for (const auto& [pool, jobs] : state.pools) upkeep_for(pool, {});
  for (const auto& [id, row] : now.rows)
    if (auto* upkeep = upkeep_for(listed_pool(state, id), row.head))
      upkeep->instances.push_back(as_idle(now, row));
  for (auto& v : me.view->referring<volume>(by_id(table::member, me.self)))
    if (const auto pool = state::pool_name(*me.view, v); !is_shared_pool(*me.view, pool))
      if (auto* upkeep = upkeep_for(pool, v.head)) upkeep->changed_volumes.push_back(std::move(v));
  return all;
}

void begin_pool_upkeep(actor_pointer self, const acting_member& me) {
  auto& state = self->state;
  auto due = due_upkeep(state, me);
  const auto since = std::exchange(state.records_written_at, me.view->applied());
  for (auto& [pool, jobs] : state.pools)
    jobs.records_behind_since = jobs.is_maintaining
                                    ? std::optional(jobs.records_behind_since.value_or(since))
                                    : std::nullopt;
  for (auto& [pool, what] : due) {
    auto& jobs = state.pools[pool];
    jobs.is_maintaining = true;
    jobs.is_upkeep_due = false;
    if (!jobs.rounds) jobs.rounds = std::make_shared<volume_rounds>(volume_rounds{state.began_ms});
    state.upkeep->request(
        "upkeep of pool " + pool, pool_maintained{pool, {}},
        [with = state.with, workers = *state.upkeep, rounds = jobs.rounds, what = std::move(what)] {
          return pool_maintained{what.pool, maintain_pool(with, what, *rounds, workers)};
        });
  }
}

/// Empties each pool's trash every ten minutes, and sooner where a disk is nearly full.
void begin_sweeps(instances_state& state) {
  const auto now = state.with->now();
  if (now - state.trash_checked_at < upkeep_period) return;
  state.trash_checked_at = now;
  std::set<std::string> pools{""};
  std::error_code none;  // listing the mount points accesses no pool
  for (const auto& entry :
       std::filesystem::directory_iterator(state.with->data_dir + paths::pools, none))
    pools.insert(entry.path().filename());
  std::erase_if(state.trash_jobs, [&](const auto& one) {
    return !one.second.is_running && !pools.contains(one.first);
  });
  for (const auto& pool : pools) {
    auto& job = state.trash_jobs[pool];
    if (std::exchange(job.is_running, true)) continue;
    const bool is_due = !job.swept_at || now - *job.swept_at >= sweep_period;
    state.upkeep->request(pool.empty() ? "removal of trash" : "removal of trash in pool " + pool,
                          trash_checked{pool}, [with = state.with, pool, is_due] {
                            const bool sweeps = is_due || is_trash_in_the_way(with->data_dir, pool);
                            if (sweeps) with->drivers.store->sweep_trash(pool);
                            return trash_checked{pool, sweeps};
                          });
  }
}

void begin_upkeep(actor_pointer self, const acting_member& me) {
  auto& state = self->state;
  const auto& now = state.previous.found;
  // The upkeep reads files of every instance. Snapshot schedules need one pass in each minute.
  const auto period = upkeep_period * std::clamp<std::int64_t>(std::ssize(now.rows) / 30, 1, 3);
  if (!state.tended || state.with->now() - *state.tended >= period) {
    state.tended = state.with->now();
    for (const auto& pool : me.view->all<storage_pool>()) state.pools[pool.name];
    std::erase_if(state.pools, [&](const auto& one) {
      return one.first != "default" && one.second.is_unused() &&
             !me.view->find(table::storage_pool, {}, one.first);
    });
    for (auto& [pool, jobs] : state.pools) jobs.is_upkeep_due = true;
    maintain_shared_pools(state.with, me, state.shared_pools, *state.upkeep);
    std::set<object_id> running;
    for (const auto& [id, seen] : now.seen)
      if (seen.is_running) running.insert(id);
    if (!std::exchange(state.is_maintaining_member, true))
      state.upkeep->request(
          "upkeep of this member", member_maintained{},
          [with = state.with, workers = *state.upkeep, rounds = state.volumes, running] {
            return member_maintained{maintain_member(with, running, *rounds, workers)};
          });
  }
  begin_pool_upkeep(self, me);
  begin_sweeps(state);
}

/// Combines the last observations of all pools with the records.
situation current_situation(instances_state& state, const acting_member& me) {
  situation now;
  now.self = me.self;
  now.cluster = me.cluster;
  now.now_ms = now_ms(*state.with);
  for (const auto& [id, pool] : state.listing) {
    const auto& seen = state.pools.at(pool).observed.found_here;
    if (const auto one = seen.find(id); one != seen.end()) now.seen.insert(*one);
  }
  fill_records(me, now, std::exchange(state.previous, {}));
  const auto forced_ends = state.with->forced_ends();
  // Fenced instances are to run again, also those that were seen while the guard was killing them.
  const bool was_fenced = std::exchange(state.forced_ends, forced_ends) != forced_ends;
  if (was_fenced) state.fenced_at = ++state.work_ended;
  for (const auto& [id, row] : now.rows)
    if (!is_observed(state, id)) now.busy.insert(id);
  for (const auto& [id, seen] : now.seen)
    if (!is_observed(state, id)) now.busy.insert(id);
  if (auto run = state.with->drivers.processes->lxcfs_generation();
      std::exchange(state.shown_since, run) != run)
    for (auto& [id, m] : state.known) m.limited = {};  // their LXCFS mounts are stale
  for (const auto id : state.nodes.poll_changes(me, now.rows)) state.known[id].limited = {};
  note_absence(me, now);
  remember(state.known, now);
  for (auto& [id, m] : state.known) {
    if (was_fenced) m.was_running = false;
    if (m.absent_since_ms == now.now_ms)
      state.with->log(
          container_name(id) +
          " has no record: it is left alone for one minute in case its database record arrives");
  }
  now.known = state.known;
  if (!now.held_back.empty()) state.boot->postpone_deadline(now.now_ms);
  auto waiting = state.boot->held_back(now.now_ms, [&](object_id id) {
    return is_settled(now, id) || state.with->drivers.processes->stalled_pool_of(id);
  });
  for (const auto id : state.boot->take_overdue())
    state.with->log("Instance " + now.rows.at(id).name +
                    " has not started for a minute: the boot order continues without it");
  state.is_booting = !waiting.empty();
  now.held_back.merge(waiting);
  return now;
}

void plan_round(actor_pointer self) {
  auto& state = self->state;
  const auto me = state.with->acting();
  if (!me || identity_of(*me) != state.looked_as) return;
  auto now = current_situation(state, *me);
  const auto tasks = plan(now);
  std::erase_if(state.last_work, [&](const auto& one) {
    return one.second <= state.listed_at && !state.listing.contains(one.first);
  });
  state.previous = {me->view->applied(), std::move(now)};
  dispatch_plan(self, *me, tasks);
  if (state.listed_at < state.fenced_at) schedule_early_look(self);
  begin_upkeep(self, *me);
}

/// A pool whose last observation has not ended is not awaited, so it delays no other pool.
void observe_pools(actor_pointer self, bool is_periodic) {
  auto& state = self->state;
  if (is_periodic && !state.awaited_pools.empty()) plan_round(self);  // the last round is late
  state.listed_at = state.work_ended;
  state.listing = state.with->drivers.processes->list_with_pools();
  state.awaited_pools.clear();
  std::map<std::string, observation> all;
  for (const auto& [id, pool] : state.listing) all[pool].asked.insert(id);
  for (auto& [pool, jobs] : state.pools) jobs.has_instances = all.contains(pool);
  const auto& rows = state.previous.found.rows;
  for (auto& [pool, next] : all) {
    auto& jobs = state.pools[pool];
    jobs.has_instances = true;
    if (std::exchange(jobs.is_observing, true)) {
      jobs.has_missed_round = jobs.has_missed_round || !is_periodic;
      continue;
    }
    next.began_at = state.listed_at;
    std::set<object_id> vms;
    for (const auto id : next.asked)
      if (rows.contains(id) && is_machine(rows.at(id))) vms.insert(id);
    state.awaited_pools.insert(pool);
    state.upkeep->request("observation of pool " + pool, pool_observed{pool, {}},
                          [with = state.with, pool = pool, next = std::move(next), vms] {
                            return observe_pool(*with, pool, next, vms);
                          });
  }
  if (state.awaited_pools.empty()) plan_round(self);
}

}  // namespace

void begin_round(actor_pointer self, bool is_periodic) {
  auto me = self->state.with->acting();
  if (!me || identity_of(*me) != self->state.looked_as)
    return confirm_identity(self, me.has_value());
  if (!self->state.boot) return plan_boot(self, *std::move(me));
  observe_pools(self, is_periodic);
}

void on_identity_confirmed(actor_pointer self, const identity_confirmed& m) {
  self->state.is_preparing = false;
  self->state.looked_as = m.identity;
  if (!m.identity.empty()) begin_round(self, false);
}

void on_boot_planned(actor_pointer self, const boot_planned& m) {
  auto& state = self->state;
  state.is_preparing = false;
  state.boot = m.order;
  release_held(self, m.held);
  if (!state.boot) return;  // the next period tries again
  if (state.with->has_booted) state.with->has_booted();
  begin_round(self, false);
}

void on_pool_observed(actor_pointer self, const pool_observed& m) {
  auto& state = self->state;
  auto& jobs = state.pools[m.pool];
  jobs.is_observing = false;
  jobs.observed = m.seen;
  for (const auto id : m.unplugged) state.known[id].limited = {};
  if (std::exchange(jobs.has_missed_round, false)) schedule_early_look(self);
  state.awaited_pools.erase(m.pool);
  if (state.awaited_pools.empty()) plan_round(self);
}

void on_correction_done(actor_pointer self, const correction_done& m) {
  auto& state = self->state;
  const auto& result = m.result;
  --state.pools[m.pool].correcting;
  if (const auto at = state.known.find(result.id); at != state.known.end()) {
    auto& known = at->second;
    if (result.repeats_limits) known.limited = {};
    if (result.after_exit) {
      known.restarts_ms = result.after_exit->restarts_ms;
      known.rests_until_ms = result.after_exit->rests_until_ms;
      known.pause_ms = result.after_exit->pause_ms;
      known.was_running = known.was_running && result.after_exit->was_running;
    }
  }
  warn_of_size(self, m.pool, result.size_enforced);
  for (const auto& order : result.orders) take_own_order(self, order);
  release_held(self, {result.id});
  begin_due_corrections(self, m.pool);
}

void on_pool_maintained(actor_pointer self, const pool_maintained& m) {
  auto& state = self->state;
  state.pools[m.pool].is_maintaining = false;
  warn_of_size(self, m.pool, m.result.size_enforced);
  for (const auto id : m.result.gatherings)
    if (!has_work(state, id)) begin_correction(self, m.pool, {.id = id, .gathering_pool = m.pool});
  for (const auto& order : m.result.orders) take_own_order(self, order);
}

void on_member_maintained(actor_pointer self, const member_maintained& m) {
  self->state.is_maintaining_member = false;
  for (const auto& pool : m.pools_without_sizes) self->state.unheld.erase(pool);
  recheck_deleted_limit_warnings(self->state);
}

void on_trash_checked(actor_pointer self, const trash_checked& m) {
  auto& job = self->state.trash_jobs[m.pool];
  job.is_running = false;
  if (m.was_swept) job.swept_at = self->state.with->now();
}

}  // namespace muster::instances

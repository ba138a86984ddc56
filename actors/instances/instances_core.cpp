#include "actors/instances/instances_core.hpp"

#include <algorithm>

namespace muster::instances {

namespace {

constexpr std::uint64_t absent_ms_min = 60'000;
constexpr std::uint64_t wait_ms_min = 1'000;
constexpr std::uint64_t wait_ms_max = 60'000;

memory memory_of(const situation& now, object_id id) {
  const auto at = now.known.find(id);
  return at == now.known.end() ? memory{} : at->second;
}

const instance* row_of(const situation& now, object_id id) {
  const auto at = now.rows.find(id);
  return at == now.rows.end() ? nullptr : &at->second;
}

bool is_of_this_cluster(const situation& now, const found& seen) {
  return seen.cluster.empty() || seen.cluster == now.cluster;
}

bool is_of(const found& seen, const instance& row) {
  return seen.instance.empty() || seen.instance == row.uuid;
}

/// Files of `row` as it is now.
bool is_current(const situation& now, const found& seen, const instance& row) {
  return is_of_this_cluster(now, seen) && is_of(seen, row) && seen.generation == row.generation;
}

/// The owner has these files, or what it has made of them, or has begun without, and says so.
bool has_gone_on(const situation& now, const found& seen, const instance& row) {
  return row.owner != now.self && row.status != instance_status::creating &&
         row.status != instance_status::error && seen.generation < row.generation &&
         (now.made_anew.contains(row.head.id) ||
          (row.carried != 0 && row.carried <= seen.generation));
}

/// A container that lies here without being ours.
void plan_stranger(std::vector<task>& plan, const situation& now, object_id id, const found& seen) {
  if (!is_of_this_cluster(now, seen)) return;
  const auto* row = row_of(now, id);
  const auto known = memory_of(now, id);
  if (!row && known.absent_since_ms != 0 &&
      now.now_ms >= std::max(known.absent_since_ms + absent_ms_min, known.not_before_ms))
    plan.push_back({step::remove, id});
  if (row && is_of(seen, *row) && seen.is_running &&
      (row->owner != now.self || row->generation != seen.generation))
    plan.push_back({step::abandon, id});
  else if (row && is_of(seen, *row) && has_gone_on(now, seen, *row) &&
           now.now_ms >= known.not_before_ms)
    plan.push_back({step::leave, id});
}

/// Status that fits what is seen.
instance_status status_of(const found* seen) {
  if (!seen || !seen->is_running) return instance_status::stopped;
  return seen->is_frozen ? instance_status::frozen : instance_status::running;
}

step report_of(instance_status status) {
  if (status == instance_status::running) return step::report_running;
  return status == instance_status::frozen ? step::report_frozen : step::report_stopped;
}

/// What brings it from `real` to what is wanted; none: it is as wanted.
std::optional<step> order_for(const instance& row, instance_status real) {
  if (row.status == instance_status::creating) return step::create;
  const bool is_up = real != instance_status::stopped;
  if (row.wanted == power::stopped) return is_up ? std::optional(step::stop) : std::nullopt;
  if (!is_up) return step::start;
  if (row.wanted == power::frozen && real == instance_status::running) return step::freeze;
  return std::nullopt;
}

void plan_own(std::vector<task>& plan, const situation& now, const instance& row) {
  const auto id = row.head.id;
  const auto at = now.seen.find(id);
  const bool is_here = at != now.seen.end() && is_current(now, at->second, row);
  const auto* seen = is_here ? &at->second : nullptr;
  const auto real = status_of(seen);
  const auto known = memory_of(now, id);
  if (now.held_back.contains(id)) {
    const bool is_shown_up =
        row.status == instance_status::running || row.status == instance_status::frozen;
    if (is_shown_up && real == instance_status::stopped) plan.push_back({step::report_stopped, id});
    return;
  }
  const bool has_remains = seen && !seen->is_running && seen->has_remains;
  const auto order = order_for(row, real);
  const bool has_ended =
      order == step::start && known.was_running && !(seen && seen->has_failed_again);
  const bool waits_for_people = order == step::start && row.status == instance_status::error;
  const bool rests = order == step::start && now.now_ms < known.rests_until_ms;
  if (order && !has_ended && !waits_for_people && !rests && now.now_ms >= known.not_before_ms)
    return plan.push_back({*order, id});
  if (has_remains) plan.push_back({step::tidy, id});
  if (const auto changed = now.changed.find(id);
      real != instance_status::stopped && changed != now.changed.end() &&
      (changed->second > known.limited || seen->init != known.init))
    plan.push_back({step::limit, id});
  if (has_ended)
    plan.push_back({step::report_ended, id});
  else if (row.status != real && row.status != instance_status::error &&
           row.status != instance_status::creating)
    plan.push_back({report_of(real), id});
}

}  // namespace

std::vector<task> plan(const situation& now) {
  std::vector<task> all;
  for (const auto& [id, seen] : now.seen)
    if (!now.busy.contains(id)) plan_stranger(all, now, id, seen);
  for (const auto& [id, row] : now.rows)
    if (row.owner == now.self && !now.busy.contains(id)) plan_own(all, now, row);
  return all;
}

void remember(std::map<object_id, memory>& known, const situation& now) {
  std::map<object_id, memory> next;
  for (const auto& [id, row] : now.rows)
    if (const auto at = known.find(id); at != known.end() && row.owner == now.self) {
      next[id] = at->second;
      next[id].absent_since_ms = 0;
    }
  for (const auto& [id, seen] : now.seen) {
    const auto* row = row_of(now, id);
    if (!row) {
      const auto at = known.find(id);
      auto& m = next[id] = at == known.end() ? memory{} : at->second;
      if (m.absent_since_ms == 0) m.absent_since_ms = now.now_ms;
    } else if (row->owner == now.self && seen.is_running && is_current(now, seen, *row) &&
               !now.busy.contains(id)) {
      next[id].was_running = true;
    }
  }
  known = std::move(next);
}

bool may_restart(memory& known, std::uint64_t now_ms) {
  constexpr std::uint64_t minute_ms = 60'000;
  constexpr std::size_t restarts_max = 10;
  std::erase_if(known.restarts_ms, [&](std::uint64_t at) { return now_ms - at > minute_ms; });
  if (known.restarts_ms.size() >= restarts_max) return false;
  known.restarts_ms.push_back(now_ms);
  return true;
}

bool is_steady(const memory& known, std::uint64_t now_ms) {
  return now_ms >= known.rests_until_ms + wait_ms_max;
}

std::uint64_t note_pause(memory& known, std::uint64_t now_ms) {
  const auto pause_ms = is_steady(known, now_ms) ? 0 : known.pause_ms;
  known.pause_ms = std::clamp(2 * pause_ms, wait_ms_min, wait_ms_max);
  known.rests_until_ms = now_ms + pause_ms;
  known.was_running = false;
  return pause_ms;
}

std::uint64_t wait_after_ms(unsigned failures) {
  constexpr unsigned doublings_max = 6;
  const auto doublings = std::min(failures == 0 ? 0 : failures - 1, doublings_max);
  return std::min(wait_ms_min << doublings, wait_ms_max);
}

}  // namespace muster::instances

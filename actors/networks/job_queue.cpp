#include "actors/networks/job_queue.hpp"

#include <algorithm>

namespace muster::networks {

std::vector<row_key> job_queue::keys() const {
  std::vector<row_key> all;
  all.reserve(entries_.size());
  for (const auto& [key, one] : entries_) all.push_back(key);
  return all;
}

void job_queue::request(const row_key& key, const job_request& what, waiter_id waiter) {
  auto& one = entries_[key];
  if (!one.pending) one.pending_since = ++requests_;
  const auto before = one.pending.value_or(job_request{});
  one.pending = {.has_new_records = before.has_new_records || what.has_new_records,
                 .is_periodic = before.is_periodic || what.is_periodic,
                 .is_awaited = before.is_awaited || waiter != 0,
                 .reports_host = before.reports_host || what.reports_host};
  if (waiter != 0 && one.waiting.insert(waiter).second) ++waiters_[waiter].jobs;
}

void job_queue::request_periodic() {
  for (auto& [key, one] : entries_) {
    if (one.periods_to_skip == 0)
      request(key, {.is_periodic = true});
    else
      --one.periods_to_skip;
  }
}

std::vector<std::pair<row_key, job_request>> job_queue::start_due() {
  std::size_t busy = 0;
  std::map<project_id, std::size_t> busy_for;
  std::map<std::uint64_t, row_key> due;
  for (const auto& [key, one] : entries_) {
    if (one.is_running && key.where == table::network) ++busy, ++busy_for[key.project];
    if (!one.is_running && one.pending) due[one.pending_since] = key;
  }
  std::vector<std::pair<row_key, job_request>> started;
  for (const auto& [since, key] : due) {
    if (key.where == table::network) {
      if (busy == workers_max || busy_for[key.project] == project_workers_max) continue;
      ++busy, ++busy_for[key.project];
    }
    auto& one = entries_.at(key);
    one.is_running = true;
    one.served = std::exchange(one.waiting, {});
    started.emplace_back(key, *std::exchange(one.pending, std::nullopt));
  }
  return started;
}

std::vector<std::pair<job_queue::waiter_id, bool>> job_queue::finish(const row_key& key,
                                                                     const job_result& result) {
  auto& one = entries_.at(key);
  one.is_running = false;
  one.is_blocked = result.is_blocked;
  one.failures = result.has_failed ? one.failures + 1 : 0;
  one.periods_to_skip =
      one.failures == 0 ? 0
                        : std::min((1U << std::min(one.failures - 1, 8U)) - 1, skipped_periods_max);
  std::vector<std::pair<waiter_id, bool>> answered;
  for (const auto id : std::exchange(one.served, {})) {
    if (result.is_blocked && one.waiting.insert(id).second) continue;
    auto& waiter = waiters_.at(id);
    waiter.is_reported = waiter.is_reported && (result.is_reported || result.is_blocked);
    if (--waiter.jobs != 0) continue;
    answered.emplace_back(id, waiter.is_reported);
    waiters_.erase(id);
  }
  if (!result.is_finished) return answered;
  if (!one.pending) entries_.erase(key);
  // Rerun the jobs that were blocked because the removed network had the name they need. Also rerun
  // the jobs that are running now, because they may be about to find that name still taken.
  for (const auto& [other, blocked] : entries_)
    if (blocked.is_blocked || blocked.is_running) request(other, {});
  return answered;
}

}  // namespace muster::networks

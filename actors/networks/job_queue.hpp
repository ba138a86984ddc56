#pragma once
#include "actors/networks/job.hpp"

#include <set>

namespace muster::networks {

/// Decides which jobs run next, and when all the jobs that a caller waits for have run. Does no
/// I/O.
///
/// A project's networks take at most `project_workers_max` workers, and the job that has waited
/// longest goes first, so one tenant cannot delay another. A job that fails skips more and more of
/// the periodic runs.
class job_queue {
public:
  /// The most network jobs that run at once. Jobs that do not belong to a network are not limited.
  static constexpr std::size_t workers_max = 16;
  static constexpr std::size_t project_workers_max = 2;
  static constexpr unsigned skipped_periods_max = 7;
  using waiter_id = std::uint64_t;  ///< identifies a caller that waits for jobs; 0 means no waiter

  [[nodiscard]] std::vector<row_key> keys() const;
  /// Schedules a run of the job `key`. The run starts after this call, and does at least what
  /// `what` asks for.
  void request(const row_key& key, const job_request& what, waiter_id waiter = 0);
  /// Requests a periodic run of every job that is not backing off.
  void request_periodic();
  /// Marks the jobs that may start now as running, and returns them with their requests.
  std::vector<std::pair<row_key, job_request>> start_due();
  /// Records the end of a job's run. Returns the waiting callers whose jobs have now all run. Each
  /// comes with a flag that tells whether all of those jobs stored their warnings in the cluster
  /// state.
  std::vector<std::pair<waiter_id, bool>> finish(const row_key& key, const job_result& result);
  [[nodiscard]] bool contains(const row_key& key) const { return entries_.contains(key); }

private:
  struct entry {
    std::optional<job_request> pending;
    std::uint64_t pending_since = 0;
    std::set<waiter_id> waiting;  ///< waiters for the next run
    std::set<waiter_id> served;   ///< waiters for the current run
    bool is_running = false;
    bool is_blocked = false;
    unsigned failures = 0;
    unsigned periods_to_skip = 0;
  };
  struct waiter_state {
    std::size_t jobs = 0;
    bool is_reported = true;
  };

  std::map<row_key, entry> entries_;
  std::map<waiter_id, waiter_state> waiters_;
  std::uint64_t requests_ = 0;
};

}  // namespace muster::networks

#include "actors/instances/snapshots/snapshot_retries.hpp"

#include "actors/reconcile/job_failures.hpp"
#include "actors/state/spreads/warnings.hpp"
#include "schemas/problems/warning_types.hpp"

#include <cstring>
#include <mutex>

namespace muster::instances {

namespace {

struct snapshot_retry {
  unsigned failures = 0;
  std::chrono::steady_clock::time_point not_before{};
};

/// Shared by the upkeep of the pools and the workers that take the snapshots.
class snapshot_retries {
public:
  static snapshot_retries& of_process() {
    static snapshot_retries all;
    return all;
  }

  /// Returns the number of consecutive failures.
  unsigned add_failure(const row_key& of, std::chrono::steady_clock::time_point now) {
    const std::lock_guard guard(lock_);
    auto& retry = all_[of];
    retry.not_before =
        now + std::min(first_delay * (1 << std::min(retry.failures, 10U)), delay_max);
    return ++retry.failures;
  }

  /// Claims the next attempt, if it is due.
  /// @param is_owed the object has a warning, possibly from before a restart
  bool claim(const row_key& of, bool is_owed, std::chrono::steady_clock::time_point now) {
    const std::lock_guard guard(lock_);
    if (!is_owed && !all_.contains(of)) return false;
    auto& retry = all_[of];
    if (now < retry.not_before) return false;
    retry.not_before = now + delay_max;  // until the attempt has ended
    return true;
  }

  void forget(const row_key& of) {
    const std::lock_guard guard(lock_);
    all_.erase(of);
  }

private:
  static constexpr std::chrono::seconds first_delay{5};
  static constexpr std::chrono::seconds delay_max{1800};
  std::mutex lock_;
  std::map<row_key, snapshot_retry> all_;
};

/// Returns whether a restriction or a quota of the project has prevented the snapshot.
bool is_caused_by_project(const failure& why) {
  return why.code == errc::forbidden || why.code == errc::bad_request ||
         why.code == errc::conflict || why.code == errc::too_large ||
         why.detail.find(std::strerror(EDQUOT)) != std::string::npos;
}

}  // namespace

void record_scheduled_snapshot(const instances_settings& with, const row_key& of,
                               const status& outcome) {
  constexpr unsigned transient_failures_max = 6;
  auto& retries = snapshot_retries::of_process();
  const auto me = with.acting();
  if (outcome || (me && !me->view->get(of))) {
    if (me) note(with, *me, warning_type::snapshot_failed, of, ok());
    return retries.forget(of);
  }
  const auto& why = outcome.error();
  const auto failures = retries.add_failure(of, with.now());
  const bool may_pass = reconcile::is_transient(why) || why.code == errc::unavailable ||
                        why.code == errc::timed_out || why.code == errc::conflict;
  if (me && (!may_pass || failures > transient_failures_max))
    note(with, *me, warning_type::snapshot_failed, of,
         outcome.context("Failed to create the scheduled snapshot"), !is_caused_by_project(why));
}

bool is_snapshot_retry_due(const instances_settings& with, const acting_member& me,
                           const row_key& of, const std::string& schedule) {
  const bool is_owed = state::is_raised(*me.view, warning_type::snapshot_failed, me.self, of);
  if (!schedule.empty() && schedule != "@never")
    return snapshot_retries::of_process().claim(of, is_owed, with.now());
  snapshot_retries::of_process().forget(of);
  if (is_owed) note(with, me, warning_type::snapshot_failed, of, ok());
  return false;
}

}  // namespace muster::instances

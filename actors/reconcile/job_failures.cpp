#include "actors/reconcile/job_failures.hpp"

#include <mutex>

namespace muster::reconcile {

namespace {

struct job_registry {
  std::mutex lock;
  std::map<job_name, failing_job> failing;
};

job_registry& jobs_of_process() {
  static job_registry all;
  return all;
}

}  // namespace

bool is_transient(const failure& why) {
  return why.code == errc::no_quorum || why.code == errc::not_leader ||
         why.code == errc::unknown_outcome || why.code == errc::busy || why.code == errc::changed;
}

void record_job(const job_name& job, const status& outcome, std::chrono::minutes valid_for) {
  if (!outcome && is_transient(outcome.error())) return;
  auto& jobs = jobs_of_process();
  const std::lock_guard guard(jobs.lock);
  if (outcome) {
    jobs.failing.erase(job);
    return;
  }
  const auto now = std::chrono::steady_clock::now();
  auto& series = jobs.failing.try_emplace(job, failing_job{outcome.error(), 0, now}).first->second;
  series.last = outcome.error();
  series.expires = now + valid_for;
  ++series.attempts;
}

std::map<job_name, failing_job> failing_jobs() {
  auto& jobs = jobs_of_process();
  const std::lock_guard guard(jobs.lock);
  std::erase_if(jobs.failing, [now = std::chrono::steady_clock::now()](const auto& one) {
    return one.second.expires < now;
  });
  return jobs.failing;
}

}  // namespace muster::reconcile

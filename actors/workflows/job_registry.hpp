#pragma once
#include "schemas/records.hpp"

#include <map>
#include <mutex>
#include <stop_token>

namespace muster::workflows {

/// Owns the list of the vault jobs that run on this member. Each call is atomic, and none waits.
class job_registry {
public:
  using job_number = std::uint64_t;
  struct registered_job {
    job_number number = 0;
    std::stop_token cancelled;
  };

  /// @param id identifies the job on all members that take part in it
  registered_job add(object_id vault, std::string id) {
    const std::lock_guard guard(mutex_);
    const auto& added = jobs_[++last_number_] = {vault, std::move(id), std::stop_source()};
    return {last_number_, added.stop.get_token()};
  }
  /// Assigns a job to a vault whose record did not exist when the job began.
  void assign(job_number job, object_id vault) {
    const std::lock_guard guard(mutex_);
    jobs_.at(job).vault = vault;
  }
  void remove(job_number job) {
    const std::lock_guard guard(mutex_);
    jobs_.erase(job);
  }
  /// Cancels the vault's job `id`, or all its jobs if `id` is empty. Returns their number.
  std::size_t cancel(object_id vault, const std::string& id) {
    const std::lock_guard guard(mutex_);
    std::size_t count = 0;
    for (auto& [number, job] : jobs_) {
      if (job.vault != vault || (!id.empty() && job.id != id)) continue;
      job.stop.request_stop();
      ++count;
    }
    return count;
  }

private:
  struct running_job {
    object_id vault;
    std::string id;
    std::stop_source stop;
  };

  std::mutex mutex_;
  std::map<job_number, running_job> jobs_;
  job_number last_number_ = 0;
};

}  // namespace muster::workflows

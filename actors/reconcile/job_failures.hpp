#pragma once
#include "schemas/basic/result.hpp"
#include "schemas/tables.hpp"

#include <chrono>
#include <map>
#include <string>

/// Counts the consecutive failures of this process's background jobs, from any thread.
/// `job_warnings` turns lasting failures into warnings.
namespace muster::reconcile {

struct job_name {
  std::string task;  ///< completes "Failed to ..."
  row_key about{};   ///< the instance or volume of this member on which the job works, if any
  auto operator<=>(const job_name&) const = default;
};

struct failing_job {
  failure last;
  unsigned attempts = 0;
  std::chrono::steady_clock::time_point since{};
  std::chrono::steady_clock::time_point expires{};
};

/// Returns whether the error only says that the cluster could not decide, or that the object was in
/// use or has changed.
bool is_transient(const failure& why);

/// Records the outcome of one attempt. A success ends the series of failures, and a transient error
/// is not counted. A job that has nothing to do records a success.
/// @param valid_for the failures are forgotten if the job makes no attempt for this long
void record_job(const job_name& job, const status& outcome,
                std::chrono::minutes valid_for = std::chrono::minutes(30));

/// Returns the jobs whose last attempt has failed.
std::map<job_name, failing_job> failing_jobs();

}  // namespace muster::reconcile

#pragma once
#include "actors/vaults/restic.hpp"
#include "actors/workflows/context.hpp"
#include "storage/threads/resource_lock.hpp"

#include <mutex>

/// Long-running jobs on a vault, with their output, progress and cancellation.
namespace muster::workflows {

/// One backup run, check or restore of a vault, or this member's share of such a job. Thread-safe.
class vault_job {
public:
  /// Creates a job that reports its output in the metadata of `operation`, and is cancelled
  /// together with that operation.
  vault_job(const context& ctx, caller by, object_id vault_id, node::operations::handle& operation);
  /// Creates this member's share of the job `id`, which another member coordinates.
  vault_job(const context& ctx, caller by, object_id vault_id, std::string id);
  vault_job(const vault_job&) = delete;
  vault_job& operator=(const vault_job&) = delete;
  ~vault_job();

  [[nodiscard]] const caller& by() const { return by_; }
  [[nodiscard]] const std::string& id() const { return id_; }
  /// Assigns the job to a vault whose record did not exist when the job began.
  void belongs_to(object_id vault_id) const;
  /// Returns an error once the job has been cancelled.
  [[nodiscard]] status check() const;
  /// Returns the vault's repository. Calls on the repository are aborted when the job is cancelled.
  [[nodiscard]] repository open(const vault& v) const;
  /// Adds lines to the job's output.
  void add_output(const std::string& lines) const;
  /// Publishes the current step, as in "Saving default/web (2 of 5)".
  void progress(const std::string& step, std::size_t number, std::size_t count) const;

  /// Waits for the first of the resources that is free, and stops waiting if the job is cancelled.
  [[nodiscard]] result<storage::resource_lock> lock(storage::lock_kind kind,
                                                    const std::vector<std::string>& any_of,
                                                    clock::time_point deadline) const;

private:
  void publish() const;

  const context& ctx_;
  caller by_;

  std::string id_;
  node::operations::handle* operation_ = nullptr;
  const job_registry::registered_job registered_;
  mutable std::mutex lock_;
  mutable std::vector<std::string> lines_;
  mutable std::uint64_t dropped_lines_ = 0;
  mutable std::string progress_;
};

/// Cancels jobs as `job_registry::cancel` does, on all members that are online. Blocks the
/// calling thread.
result<std::size_t> cancel_vault_jobs(const context& ctx, const caller& by, object_id vault_id,
                                      const std::string& id);
/// Starts an operation that can be cancelled, and runs `work` in it.
/// @errors errc::busy
result<node::operation> begin_vault_job(const context& ctx, const caller& by, node::operation what,
                                        object_id vault_id,
                                        std::function<status(const vault_job&)> work);

}  // namespace muster::workflows

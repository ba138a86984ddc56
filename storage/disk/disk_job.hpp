#pragma once
#include "schemas/basic/result.hpp"
#include "storage/threads/tasks.hpp"

#include <chrono>
#include <functional>

/// Runs system calls that may hang on a stalled disk, where a helper process would cost more than
/// the work.
namespace muster::storage {

/// Work on a thread that nobody joins, so the work must own all its data. The thread has its own
/// table of file descriptors: if it hangs in the kernel, it holds none of the daemon's locks and
/// sockets, and a killed daemon can start again.
class disk_job {
public:
  static constexpr int no_descriptor = -1;
  static constexpr int all_descriptors =
      -2;  ///< for a library that has opened a descriptor earlier

  /// Starts the work, unless a job with the same title is still running.
  /// @param title what the job does, such as "flushing /srv/pool"
  /// @param inherited a descriptor of which the thread gets a copy
  disk_job(std::string title, std::function<status()> work, int inherited = no_descriptor);
  /// Returns the result of the work. May be called again only after a timeout.
  /// @errors errc::timed_out: this job or an earlier job has not ended
  status wait(std::chrono::milliseconds timeout);

private:
  std::string title_;
  task<status> job_;
};

}  // namespace muster::storage

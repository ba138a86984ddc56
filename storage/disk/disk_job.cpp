#include "storage/disk/disk_job.hpp"

#include "storage/threads/resource_lock.hpp"

#include <cstring>
#include <fcntl.h>
#include <sys/syscall.h>
#include <unistd.h>

#ifdef MUSTER_THREAD_SANITIZER
extern "C" void AnnotateIgnoreWritesBegin(const char* file, int line);
extern "C" void AnnotateIgnoreWritesEnd(const char* file, int line);
#endif

namespace muster::storage {

namespace {

constexpr int first_ordinary_descriptor = 3;

status keep_only_descriptor(int kept) {
  const auto end = static_cast<unsigned>(std::max(kept + 1, first_ordinary_descriptor));
  if (::close_range(end, ~0U, CLOSE_RANGE_UNSHARE) != 0)
    return fail(
        errc::unavailable,
        std::string("Failed to give a thread its own file descriptors: ") + std::strerror(errno));
  if (kept > first_ordinary_descriptor)
    ::close_range(first_ordinary_descriptor, static_cast<unsigned>(kept) - 1, 0);
  return ok();
}

#ifdef MUSTER_THREAD_SANITIZER
/// ThreadSanitizer assumes one table of descriptors, and takes equal numbers in two tables for a
/// race. The work therefore gets high numbers, and is not checked.
status run_with_own_descriptors(const std::function<status()>& work) {
  constexpr long first_free_number = 768;
  for (long fd = 0; fd >= 0 && fd < first_free_number;)
    fd = ::syscall(SYS_openat, AT_FDCWD, "/", O_PATH | O_CLOEXEC);
  AnnotateIgnoreWritesBegin(__FILE__, __LINE__);
  auto done = work();
  AnnotateIgnoreWritesEnd(__FILE__, __LINE__);
  return done;
}
#else
status run_with_own_descriptors(const std::function<status()>& work) { return work(); }
#endif

}  // namespace

disk_job::disk_job(std::string title, std::function<status()> work, int inherited)
    : title_(std::move(title)) {
  auto lock = resource_lock::if_free(lock_kind::disk_job, title_);
  if (!lock) return;
  lock.hand_over();
  std::promise<void> started;
  const auto has_started = started.get_future();
  job_ = start_task(title_, [inherited, work = std::move(work), lock = std::move(lock),
                             started = std::move(started)]() mutable {
    auto done = inherited == all_descriptors ? ok() : keep_only_descriptor(inherited);
    started.set_value();
    if (done) done = inherited == all_descriptors ? work() : run_with_own_descriptors(work);
    lock.unlock();
    return done;
  });
  job_.detach();
  if (inherited >= 0) has_started.wait();  // the caller may now close its copy
}

status disk_job::wait(std::chrono::milliseconds timeout) {
  if (job_.valid() && job_.wait_for(timeout)) return job_.get();
  return fail(errc::timed_out, "Timed out " + title_ + ": check whether the disk is stalled");
}

}  // namespace muster::storage

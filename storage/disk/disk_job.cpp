#include "storage/disk/disk_job.hpp"

#include "storage/disk/resource_lock.hpp"

#include <cstring>
#include <thread>
#include <unistd.h>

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

}  // namespace

disk_job::disk_job(std::string title, std::function<status()> work, int inherited)
    : title_(std::move(title)) {
  auto lock = resource_lock::if_free(title_);
  if (!lock) return;
  std::promise<void> started;
  std::promise<status> ended;
  const auto has_started = started.get_future();
  result_ = ended.get_future();
  std::thread([inherited, work = std::move(work), lock = std::move(lock),
               started = std::move(started), ended = std::move(ended)]() mutable {
    auto done = inherited == all_descriptors ? ok() : keep_only_descriptor(inherited);
    started.set_value();
    if (done) done = work();
    lock.unlock();
    ended.set_value(std::move(done));
  }).detach();
  if (inherited >= 0) has_started.wait();  // the caller may now close its copy
}

status disk_job::wait(std::chrono::milliseconds timeout) {
  if (result_.valid() && result_.wait_for(timeout) == std::future_status::ready)
    return result_.get();
  return fail(errc::timed_out, "Timed out " + title_ + ": check whether the disk is stalled");
}

}  // namespace muster::storage

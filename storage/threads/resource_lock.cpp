#include "storage/threads/resource_lock.hpp"

#include "storage/threads/activity.hpp"

#include <atomic>
#include <condition_variable>
#include <map>
#include <mutex>
#include <optional>

namespace muster::storage {

namespace {

/// A resource that is locked, or that threads wait for.
struct locked_resource {
  bool is_held = false;
  std::uint64_t holder = 0;  ///< see `thread_number`; 0 if the lock was handed over
  std::size_t waiters = 0;
  std::condition_variable released;
};

struct lock_table {
  std::mutex mutex;
  std::map<std::pair<lock_kind, std::string>, locked_resource> resources;
};

lock_table& locked_resources() {
  static auto* const table = new lock_table;  // never destroyed: threads may outlive main
  return *table;
}

/// Identifies the calling thread. Unlike std::thread::id, the number is never reused.
std::uint64_t thread_number() {
  static std::atomic<std::uint64_t> last = 0;
  thread_local const auto own = ++last;
  return own;
}

void check_lock_order(lock_kind wanted) {
  std::optional<lock_kind> later;
  {
    auto& table = locked_resources();
    const std::lock_guard guard(table.mutex);
    for (auto at = table.resources.lower_bound({wanted, {}}); at != table.resources.end(); ++at)
      if (at->second.is_held && at->second.holder == thread_number() &&
          (at->first.first != wanted || !is_held_in_sets(wanted)))
        later = at->first.first;
  }
  if (later)
    report_broken_rule("a thread waits for " + std::string(awaited_by(wanted)) +
                       ", and holds the lock against " + std::string(awaited_by(*later)));
}

}  // namespace

resource_lock::resource_lock(lock_kind kind, std::string resource, clock::time_point deadline)
    : key_(kind, std::move(resource)) {
  const bool may_wait = deadline != clock::time_point::min();
  std::optional<awaiting> waits;
  if (may_wait) {
    check_lock_order(kind);
    waits.emplace(awaited_by(kind));
  }
  auto& table = locked_resources();
  std::unique_lock guard(table.mutex);
  auto& one = table.resources[key_];
  if (one.is_held && may_wait) {
    ++one.waiters;
    one.released.wait_until(guard, deadline, [&] { return !one.is_held; });
    --one.waiters;
  }
  if (one.is_held) return;
  is_held_ = one.is_held = true;
  one.holder = thread_number();
}

failure resource_lock::error() const {
  return fail(errc::busy,
              "Timed out waiting for " + std::string(awaited_by(key_.first)) + ": try again later");
}

void resource_lock::hand_over() const {
  if (!is_held_) return;
  auto& table = locked_resources();
  const std::lock_guard guard(table.mutex);
  table.resources[key_].holder = 0;
}

void resource_lock::unlock() {
  if (!std::exchange(is_held_, false)) return;
  auto& table = locked_resources();
  const std::lock_guard guard(table.mutex);
  const auto at = table.resources.find(key_);
  at->second.is_held = false;
  if (at->second.waiters == 0)
    table.resources.erase(at);
  else
    at->second.released.notify_one();
}

}  // namespace muster::storage

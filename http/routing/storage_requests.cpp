#include "http/routing/storage_requests.hpp"

#include "http/server/worker_pool.hpp"
#include "schemas/basic/quotes.hpp"

namespace muster::http {

result<std::shared_ptr<void>> storage_requests::admit(const volume& about,
                                                      const std::string& pool_name) {
  const std::tuple source(about.pool, about.owner, about.head.project);
  const auto now = std::chrono::steady_clock::now();
  {
    const std::lock_guard guard(mutex_);
    if (const auto known = waiting_since_.find(source);
        known != waiting_since_.end() && known->second.size() >= stalled_max &&
        now - *std::next(known->second.begin(), stalled_max - 1) > stalled_after)
      return fail(
          errc::busy,
          "Too many requests are waiting for storage pool " + in_quotes(pool_name) +
              " on the volume's member: check whether its storage is stalled, and try again");
    if (total_ >= total_max)
      return fail(errc::busy,
                  "Too many requests about storage volumes are running on this member: try again");
    waiting_since_[source].insert(now);
    ++total_;
  }
  worker_pool::release_this_thread();
  return std::shared_ptr<void>(nullptr, [this, source, now](void*) {
    const std::lock_guard guard(mutex_);
    auto& all = waiting_since_[source];
    all.erase(all.find(now));
    if (all.empty()) waiting_since_.erase(source);
    --total_;
  });
}

}  // namespace muster::http

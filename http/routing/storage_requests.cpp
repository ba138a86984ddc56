#include "http/routing/storage_requests.hpp"

#include "http/server/worker_pool.hpp"
#include "schemas/basic/quotes.hpp"

namespace muster::http {

result<std::shared_ptr<void>> storage_requests::admit(const volume& about,
                                                      const std::string& pool_name) {
  const std::tuple source(about.pool, about.owner, about.head.project);
  {
    const std::lock_guard guard(mutex_);
    const auto known = waiting_.find(source);
    if (total_ >= total_max || (known != waiting_.end() && known->second >= of_one_source_max))
      return fail(
          errc::busy,
          "Too many requests are waiting for storage pool " + in_quotes(pool_name) +
              " on the volume's member: check whether its storage is stalled, and try again");
    ++waiting_[source];
    ++total_;
  }
  worker_pool::release_this_thread();
  return std::shared_ptr<void>(nullptr, [this, source](void*) {
    const std::lock_guard guard(mutex_);
    if (--waiting_[source] == 0) waiting_.erase(source);
    --total_;
  });
}

}  // namespace muster::http

#include "http/routing/storage_requests.hpp"

#include "http/message/message.hpp"
#include "http/server/worker_pool.hpp"
#include "schemas/basic/quotes.hpp"

namespace muster::http {

result<std::shared_ptr<void>> storage_requests::admit(const volume& about,
                                                      const std::string& pool_name) {
  constexpr std::size_t total_max = 1024;
  constexpr std::size_t of_one_source_max = 256;
  constexpr std::size_t of_stalled_source_max = 32;
  constexpr std::chrono::seconds stalled_after{10};
  const std::tuple key(about.pool, about.owner, about.head.project);
  {
    const std::lock_guard guard(mutex_);
    if (total_ >= total_max)
      return fail(errc::busy,
                  "Too many requests about storage volumes are running on this member: try again");
    auto& own = sources_[key];
    const bool is_stalled = clock::now() - own.progress_at > stalled_after;
    if (own.waiting >= (is_stalled ? of_stalled_source_max : of_one_source_max))
      return fail(
          errc::busy,
          "Too many requests are waiting for storage pool " + in_quotes(pool_name) +
              " on the volume's member: check whether its storage is stalled, and try again");
    ++own.waiting;
    ++total_;
  }
  worker_pool::release_this_thread();
  return std::shared_ptr<void>(nullptr, [this, key](void*) {
    const std::lock_guard guard(mutex_);
    --total_;
    auto& own = sources_[key];
    own.progress_at = clock::now();
    if (--own.waiting == 0) sources_.erase(key);
  });
}

}  // namespace muster::http

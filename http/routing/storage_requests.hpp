#pragma once
#include "schemas/records.hpp"

#include <chrono>
#include <map>
#include <memory>
#include <mutex>
#include <tuple>

namespace muster::http {

/// Counts the requests that wait for a storage pool, which may hang. These requests have limits of
/// their own, and do not count as HTTP workers. Each call is atomic.
class storage_requests {
public:
  /// Admits the request that the calling HTTP worker serves, for as long as the token is held.
  /// @errors errc::busy
  result<std::shared_ptr<void>> admit(const volume& about, const std::string& pool_name);

private:
  /// The requests for one pool, member and project.
  struct source {
    std::size_t waiting = 0;
    /// When the first of them began, or one last ended.
    std::chrono::steady_clock::time_point progress_at = std::chrono::steady_clock::now();
  };

  std::mutex mutex_;
  std::map<std::tuple<object_id, member_id, project_id>, source> sources_;
  std::size_t total_ = 0;
};

}  // namespace muster::http

#pragma once
#include "schemas/records.hpp"

#include <chrono>
#include <map>
#include <memory>
#include <mutex>
#include <set>
#include <tuple>

namespace muster::http {

/// Counts the requests that wait for a storage pool, which may hang. These requests have limits of
/// their own, and do not count as HTTP workers. Each call is atomic.
class storage_requests {
public:
  /// Further requests for one pool, member and project are refused while this many have been
  /// waiting for `stalled_after`.
  static constexpr std::size_t stalled_max = 16;
  static constexpr std::chrono::seconds stalled_after{10};
  static constexpr std::size_t total_max = 1024;

  /// Admits the request that the calling HTTP worker serves, for as long as the token is held.
  /// @errors errc::busy
  result<std::shared_ptr<void>> admit(const volume& about, const std::string& pool_name);

private:
  std::mutex mutex_;
  std::map<std::tuple<object_id, member_id, project_id>,
           std::multiset<std::chrono::steady_clock::time_point>>
      waiting_since_;
  std::size_t total_ = 0;
};

}  // namespace muster::http

#pragma once
#include "schemas/records.hpp"

#include <map>
#include <memory>
#include <mutex>
#include <tuple>

namespace muster::http {

/// Counts the requests that wait for a storage pool, which may hang. These requests have limits of
/// their own, and do not count as HTTP workers. Each call is atomic.
class storage_requests {
public:
  static constexpr std::size_t of_one_source_max = 64;  ///< for one pool, member and project
  static constexpr std::size_t total_max = 1024;

  /// Admits the request that the calling HTTP worker serves, for as long as the token is held.
  /// @errors errc::busy
  result<std::shared_ptr<void>> admit(const volume& about, const std::string& pool_name);

private:
  std::mutex mutex_;
  std::map<std::tuple<object_id, member_id, project_id>, std::size_t> waiting_;
  std::size_t total_ = 0;
};

}  // namespace muster::http

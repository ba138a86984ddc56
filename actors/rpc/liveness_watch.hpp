#pragma once
#include "schemas/basic/strong.hpp"
#include "storage/threads/shared_map.hpp"
#include "storage/threads/tasks.hpp"

#include <functional>
#include <set>

namespace muster::rpc {

/// Tracks the requests that wait for an answer from another member. When a member has been offline
/// for a while, all requests to it are aborted, so that they do not wait for their full timeout.
class liveness_watch {
public:
  explicit liveness_watch(std::function<std::set<member_id>()> online);
  liveness_watch(const liveness_watch&) = delete;
  liveness_watch& operator=(const liveness_watch&) = delete;

private:
  friend class liveness_guard;
  struct waiting {
    member_id of;
    std::function<void()> give_up;
    mutable int silent_polls = 0;  ///< used only by the polling thread
  };
  void check_members();

  const std::function<std::set<member_id>()> online_;
  storage::shared_map<const void*, waiting> all_;  ///< by the address of their guard
  storage::task<> watch_;
};

/// Registers one waiting request with a `liveness_watch` for the lifetime of this object.
class liveness_guard {
public:
  /// Registers a request that waits for the member `of`.
  /// @param give_up aborts the request; it must be quick, and another thread calls it repeatedly
  liveness_guard(liveness_watch& by, member_id of, std::function<void()> give_up);
  liveness_guard(const liveness_guard&) = delete;
  liveness_guard& operator=(const liveness_guard&) = delete;
  ~liveness_guard();

private:
  liveness_watch& by_;
};

}  // namespace muster::rpc

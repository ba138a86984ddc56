#pragma once
#include "schemas/records.hpp"

#include <algorithm>
#include <chrono>
#include <string>

namespace muster::rpc {

using clock = std::chrono::steady_clock;

/// The client on whose behalf work is done. The work outlives the request that started it.
struct caller {
  requestor who;
  std::string trace;
  clock::time_point until = clock::time_point::max();

  /// Returns whether the client was admitted with less than all rights.
  [[nodiscard]] bool is_restricted() const {
    return who.kind == principal_kind::restricted || who.kind == principal_kind::untrusted;
  }
  /// Returns the caller for steps that undo a failed request. They are committed even if the client
  /// has lost its rights, and their events still name the client.
  [[nodiscard]] caller for_rollback() const {
    return {{who.username, who.protocol, who.address, principal_kind::system}, trace, until};
  }
  /// Returns the deadline of a step that may take up to the duration `most`, capped by the caller's
  /// deadline.
  [[nodiscard]] clock::time_point deadline_for(clock::duration most) const {
    return std::min(until, clock::now() + most);
  }
};

/// Returns the caller for work that the cluster starts by itself.
inline caller internal_caller(std::string trace) {
  return {automatic_requestor(), std::move(trace)};
}

}  // namespace muster::rpc

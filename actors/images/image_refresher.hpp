#pragma once
#include "actors/images/protocol.hpp"
#include "actors/images/refresher_settings.hpp"
#include "schemas/records.hpp"

#include <caf/typed_event_based_actor.hpp>
#include <caf/typed_response_promise.hpp>

#include <chrono>
#include <functional>
#include <map>
#include <vector>

namespace muster::workflows {

struct refresher_state {
  /// Time of each image's last update check. This field must be declared before `is_busy`: the
  /// actor framework (CAF) tries to initialize the first field with a pointer to the actor, and a
  /// bool would accept that pointer.
  std::map<row_key, std::chrono::steady_clock::time_point> seen;
  bool is_busy = false;
  /// Requests that the running update answers.
  std::vector<caf::typed_response_promise<bool>> waiting;
  std::vector<caf::typed_response_promise<bool>> next;  ///< requests for the next update
  static inline const char* name = "image refresher";
};

/// The actor that updates and expires images while this member is the leader. A new leader
/// continues the remaining work.
refresher_handle::behavior_type image_refresher(
    refresher_handle::stateful_pointer<refresher_state> self, refresher_settings with);

}  // namespace muster::workflows

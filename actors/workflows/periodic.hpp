#pragma once
#include "actors/raft/log_writer.hpp"

#include <caf/typed_actor.hpp>
#include <caf/typed_event_based_actor.hpp>

#include <chrono>
#include <functional>

namespace muster::workflows {

class context;

struct periodic_settings {
  const char* name = "";
  /// Runs one reconciliation, and returns the delay until the next. May block.
  std::function<std::chrono::milliseconds()> reconcile;
  raft::stop_member stop;
};

struct reconcile_tick {};
using periodic_handle = caf::typed_actor<caf::reacts_to<reconcile_tick>>;

/// An actor that repeatedly calls `with.reconcile`, which brings the actual state in line with the
/// desired state. The actor is detached: it has its own thread.
periodic_handle::behavior_type periodic(periodic_handle::pointer self, periodic_settings with);

/// Returns whether this member is the Raft leader and has a quorum.
bool is_leader_with_quorum(const context& ctx);

}  // namespace muster::workflows

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::workflows::reconcile_tick)

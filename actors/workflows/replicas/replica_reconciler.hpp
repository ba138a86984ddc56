#pragma once
#include "actors/raft/log_writer.hpp"
#include "actors/workflows/replicas/sync_schedule.hpp"

#include <caf/typed_actor.hpp>
#include <caf/typed_event_based_actor.hpp>

#include <chrono>
#include <functional>
#include <map>
#include <vector>

namespace muster::workflows {

struct replica_settings {
  std::function<std::vector<sync_stream>()> streams;
  std::function<void(const sync_stream&)> sync;  ///< runs one sync; blocks the calling thread
  /// Maintains the replicas that are stored on this member; blocks the calling thread.
  std::function<void()> maintain;
  /// Starts long-running work. If empty, each task gets its own thread.
  std::function<void(std::function<void()>)> begin_work{};
  raft::stop_member stop;
  std::function<std::chrono::steady_clock::time_point()> now = std::chrono::steady_clock::now;
};

struct check_replicas {};
struct sync_ended {
  object_id of;
  member_id to;
};
struct maintenance_ended {};
using replicas_handle = caf::typed_actor<caf::reacts_to<check_replicas>, caf::reacts_to<sync_ended>,
                                         caf::reacts_to<maintenance_ended>>;

struct replicas_state {
  sync_schedule schedule;
  std::chrono::steady_clock::time_point next_maintenance;
  bool is_maintaining = false;
  static inline const char* name = "replicas";
};

/// The actor that starts syncs as `sync_schedule` decides, and maintains the replicas that this
/// member holds.
replicas_handle::behavior_type replica_reconciler(
    replicas_handle::stateful_pointer<replicas_state> self, replica_settings with);

class context;
/// Returns the replica reconciler's settings for a running member.
replica_settings make_replica_settings(const context& ctx, raft::stop_member stop);

}  // namespace muster::workflows

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::workflows::check_replicas)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::workflows::sync_ended)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::workflows::maintenance_ended)
